-- Finds the access lists of a request, which core/guards.ts enforces.
--
-- The proxy routes by the path as it was sent, but an application may read `/ADMIN`, `//admin`, `/%61dmin` or `/admin.php` as `/admin`. So a request
-- must pass the lists of the place that it is routed to, and also those of every place that it resembles, before and after its prefix is stripped.

local SITES = SETTINGS.sites
-- Number of times that a path may be percent-decoded on its way through an application's own proxies and libraries.
local DECODINGS = 3
-- Maximum number of ways to read a path, and their maximum total length. They bound the work for one request; an ordinary path has one to three.
local READINGS_MAX = { count = 12, bytes = 16384 }

local BYTES = {}
for high in ("0123456789abcdefABCDEF"):gmatch(".") do
  for low in ("0123456789abcdefABCDEF"):gmatch(".") do BYTES[high .. low] = string.char(tonumber(high .. low, 16)) end
end
-- The letters that Unicode's case mappings turn into ASCII.
local FOLDED = { ["\u{130}"] = "i", ["\u{131}"] = "i", ["\u{17F}"] = "s", ["\u{212A}"] = "k" }

local function starts_with(text, prefix) return text:sub(1, #prefix) == prefix end
-- A plain search is much faster than a pattern that finds nothing.
local function replace(path, mark, pattern, by) return path:find(mark, 1, true) and path:gsub(pattern, by) or path end
local function decode(path) return replace(path, "%", "%%(%x%x)", BYTES) end
local function drop_parameters(path) return replace(path, ";", ";[^/]*", "") end
local function turn_backslashes(path) return replace(path, "\\", "\\", "/") end
local function merge_slashes(run) return run:find("/", 1, true) and "/" end

-- A plain form always ends with a slash.
local function simplify(path)
  local folded = turn_backslashes(drop_parameters(path)):gsub("%c", ""):gsub("[\xC4\xC5\xE2][\x80-\xBF]+", FOLDED):lower()
  return ((folded .. "/"):gsub("[/ ]+", merge_slashes))
end

local function list_spellings(path)
  local spellings, count = { [path] = true }, 1
  local function add(transform)
    local added = {}
    for spelling in pairs(spellings) do added[transform(spelling)] = true end
    for spelling in pairs(added) do
      if not spellings[spelling] then spellings[spelling], count = true, count + 1 end
    end
    return count <= READINGS_MAX.count and count * #path <= READINGS_MAX.bytes
  end
  -- A URL parser takes the first segment of //a/b for a host.
  local function drop_host(spelling) return (spelling:gsub("^//+[^/]*", "")) end
  for round = 0, DECODINGS do
    if not ((round == 0 or add(decode)) and add(turn_backslashes) and add(drop_parameters)) then return nil end
  end
  return add(drop_host) and spellings or nil
end

-- Returns the plain forms of a path, or nothing if the path must be refused. Most steps only bring a path closer to a prefix, so they are always
-- taken. Removing `;parameters` can also remove a slash, so it is tried before and after each decoding.
local function list_readings(path)
  local readings = {}
  if not path:find("[^%w/._~-]") and not path:find("//", 1, true) then
    readings[(path:lower() .. "/"):gsub("//", "/")] = true
  else
    local spellings = not path:gsub("%%%x%x", ""):find("%", 1, true) and list_spellings(path)
    if not spellings then return nil end
    for spelling in pairs(spellings) do
      -- A null byte ends a string in C, and an overlong UTF-8 sequence can hide any character.
      if spelling:find("\0", 1, true) or spelling:find("[\xC0\xC1][\x80-\xBF]") then return nil end
      readings[simplify(spelling)] = true
    end
  end
  for reading in pairs(readings) do
    if reading:find("/%.%.?/") then return nil end
  end
  return readings
end

local function simplify_prefix(prefix)
  for _ = 1, DECODINGS do prefix = decode(prefix) end
  return simplify(prefix):sub(1, -2)
end

for _, places in pairs(SITES) do
  for _, place in ipairs(places) do
    place.plain = simplify_prefix(place.prefix)
    for i, prefix in ipairs(place.strips) do place.strips[i] = { prefix = prefix, plain = simplify_prefix(prefix) } end
  end
end

local function find_nearest(entries, path, service)
  for _, entry in ipairs(entries) do
    if (service == nil or entry.service == service) and starts_with(path .. "/", entry.prefix .. "/") then return entry end
  end
end

-- Adds the places that a path resembles, for a request that a service gets. No reading leads from the nearest place to one whose prefix it extends.
-- /api-keys resembles /api only within one service, because no other application could confuse the two.
local function add_similar(found, places, reading, nearest, service, is_stripped)
  for _, place in ipairs(places) do
    if starts_with(reading, place.plain) and not (nearest and starts_with(nearest.prefix, place.prefix)) then
      if place.service == service or not (is_stripped or reading:find("^[%w_-]", #place.plain + 1)) then found[place] = true end
    end
  end
end

local function find_places(places, path)
  local routed = find_nearest(places, path)
  if #places == 1 then return { [routed] = true } end
  local before, after, readings = { [routed] = true }, {}, list_readings(path)
  if not readings then return nil end
  for reading in pairs(readings) do add_similar(before, places, reading, routed, routed.service, false) end

  -- The stripped path is a path of the application, so the places of other services do not apply to it.
  local applied = find_nearest(routed.strips, path)
  if applied then
    local stripped = "/" .. path:sub(#applied.prefix + 2)
    local nearest, rests = find_nearest(places, stripped, routed.service), list_readings(stripped)
    if not rests then return nil end
    if nearest then after[nearest] = true end
    for rest in pairs(rests) do add_similar(after, places, rest, nearest, routed.service, true) end
  end

  -- A prefix in another spelling is not stripped here, but the application may know it too.
  for place in pairs(before) do
    after[place] = true
    for _, strip in ipairs(place.strips) do
      local is_done = applied and place.service == routed.service
        and (strip.prefix == applied.prefix or place == routed and starts_with(applied.prefix, strip.prefix))
      for reading in pairs(is_done and {} or readings) do
        if starts_with(reading, strip.plain .. "/") then
          add_similar(after, places, reading:sub(#strip.plain + 1), nil, place.service, true)
        end
      end
    end
  end
  return after
end

local function format_lists(places, found, kind)
  local text = ","
  for _, place in ipairs(places) do
    local number = found[place] and place[kind]
    if number and not text:find("," .. number .. ",", 1, true) then text = text .. number .. "," end
  end
  return text
end

-- Returns the numbers of the password lists and of the address lists, as in `,1,4,|,2,`, or else `refused`.
core.register_fetches("guards", function(txn)
  local places = SITES[txn:get_var("txn.site")]
  local found = find_places(places, txn:get_var("txn.path") or "")
  return found and format_lists(places, found, "logins") .. "|" .. format_lists(places, found, "networks") or "refused"
end)
