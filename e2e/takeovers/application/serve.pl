# The generated services. Usage: serve.pl NAME [PORT/tcp | PORT/udp]...
# Each port answers with the service's name, its own number and the client's address. Perl is in every Debian, and
# BusyBox cannot serve UDP.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my ($name, @ports) = @ARGV;
$SIG{TERM} = sub { exit 0 };
$SIG{PIPE} = 'IGNORE';

# The test asks here for the service's files, in the same way under Docker and under Keelson.
my $control = IO::Socket::INET->new(LocalAddr => '127.0.0.1:7000', Listen => 5, ReuseAddr => 1) or die "control: $!";
my $sockets = IO::Select->new($control);
for (@ports) {
  my ($port, $protocol) = split '/';
  my @options = $protocol eq 'tcp' ? (Listen => 50, ReuseAddr => 1) : ();
  $sockets->add(IO::Socket::INET->new(LocalPort => $port, Proto => $protocol, @options) or die "$_: $!");
}

# Runs files.sh with the arguments in one line, which tabs separate.
sub use_files {
  my ($client) = @_;
  my $line = <$client> // return;
  chomp $line;
  open my $output, '-|', 'sh', '/application/files.sh', split(/\t/, $line) or die "files.sh: $!";
  print $client "release\t$ENV{RELEASE}\n", <$output>;
}

while (1) {
  for my $socket ($sockets->can_read) {
    my $greeting = "$name:" . $socket->sockport;
    if ($socket->socktype == SOCK_DGRAM) {
      $socket->recv(my $request, 100) // next;
      $socket->send("$greeting sees " . $socket->peerhost);
      next;
    }
    my $client = $socket->accept or next;
    if ($socket == $control) { use_files($client) }
    else { print $client "$greeting sees " . ($client->peerhost // 'nobody') }
    close $client;
  }
}
