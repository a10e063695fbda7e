-- Defines the fetch `lua.has_password` and the actions of the budget, which core/logins.ts uses. `$apr1$` is FreeBSD's MD5-crypt with another prefix.

-- The failed attempts of all clients together may use this part of one core.
local HASHING_SHARE = 0.1

local hashes = Map.new(SETTINGS.directory .. "/logins.map", Map._str)
local DIGITS = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

local function encode(digest)
  local text = ""
  for _, group in ipairs({ { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }) do
    local value = 0
    for _, position in ipairs(group) do value = value << 8 | digest:byte(position) end
    for _ = 0, #group do
      text = text .. DIGITS:sub((value & 63) + 1, (value & 63) + 1)
      value = value >> 6
    end
  end
  return text
end

local function calculate_apr1(txn, password, salt)
  local function md5(text) return txn.c:digest(text, "md5") end
  local text = password .. "$apr1$" .. salt .. md5(password .. salt .. password):rep(#password // 16 + 1):sub(1, #password)
  local length = #password
  while length > 0 do
    text = text .. (length & 1 == 1 and "\0" or password:sub(1, 1))
    length = length >> 1
  end
  local digest = md5(text)
  for i = 0, 999 do
    local middle = (i % 3 > 0 and salt or "") .. (i % 7 > 0 and password or "")
    digest = md5(i % 2 == 1 and password .. middle .. digest or digest .. middle .. password)
  end
  return "$apr1$" .. salt .. "$" .. encode(digest)
end

core.register_fetches("has_password", function(txn, list)
  local user, password = txn.f:http_auth_user(), txn.f:http_auth_pass()
  local hash = user and hashes:lookup(list .. ":" .. user)
  if not hash or not password or #password == 0 or #password > 255 then return "false" end
  local salt = hash:match("^%$apr1%$([^$]+)")
  return tostring(hash == (salt and calculate_apr1(txn, password, salt) or "{SHA}" .. txn.c:base64(txn.c:sha1(password))))
end)

local debt_ms, paid_until_ms = 0, 0

core.register_action("start-hashing", { "http-req" }, function(txn)
  local now = core.now()
  local now_ms = now.sec * 1000 + now.usec // 1000
  debt_ms = math.max(0, debt_ms - math.max(0, now_ms - paid_until_ms) * HASHING_SHARE)
  paid_until_ms = now_ms
  txn:set_var("txn.debt", math.floor(debt_ms))
  txn:set_var("txn.started", math.floor(os.clock() * 1000000))
end)

core.register_action("charge-hashing", { "http-req" }, function(txn)
  debt_ms = debt_ms + os.clock() * 1000 - txn:get_var("txn.started") / 1000
end)
