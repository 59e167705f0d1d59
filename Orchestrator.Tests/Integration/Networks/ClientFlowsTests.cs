using System.Net;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>Against the kernel's table, in a namespace without traffic: the tests insert all entries.</summary>
[TestFixture("ipv4", "192.0.2.10", OverlayAddresses.Router4, "10.0.1.11", "10.0.1.12")]
[TestFixture("ipv6", "fd02::10", OverlayAddresses.Router6, "fd00:1::11", "fd00:1::12")]
[Category("Lab"), Category("Component")]
[NonParallelizable]
internal sealed class ClientFlowsTests(string family, string client, string entry, string former, string live)
{
    private static readonly TimeSpan AnswerTime = TimeSpan.FromMilliseconds(200);

    private readonly FakeTimeProvider _clock = new();
    private ConnectorLab _lab = null!;

    private HashSet<IPAddress> Former => [IPAddress.Parse(former)];

    [SetUp]
    public async Task UpAsync() => _lab = await ConnectorLab.CreateAsync();

    [TearDown]
    public async Task DownAsync()
    {
        if (_lab is not null)
            await _lab.DisposeAsync();
    }

    [Test]
    public async Task Entries_of_a_removed_task_without_a_waiting_client_are_deleted()
    {
        var (icmp, echo) = family == "ipv4" ? ("icmp", 8) : ("icmpv6", 128);
        await InsertTcpAsync(1, former, "CLOSE_WAIT");
        await InsertTcpAsync(2, former, "TIME_WAIT", "--orig-zone 3");
        await InsertAsync(former, $"-p udp {Ports(3)}");
        await InsertAsync(former, $"-p {icmp} --{icmp}-type {echo} --{icmp}-code 0 --{icmp}-id 4");
        await InsertTcpAsync(5, live, "ESTABLISHED");

        await EndAsync(leaving: [], Former.Contains, redirected: []);

        Assert.That(await EntriesAsync(), Has.One.Items.And.All.Contains($"src={live} "));
    }

    [Test]
    public async Task The_entry_of_a_client_that_ignores_all_challenges_is_deleted()
    {
        await InsertTcpAsync(1, former, "ESTABLISHED");
        var flows = new ClientFlows(_lab.Programs, _lab.Router, TimeSpan.Zero, _clock);
        HashSet<IPAddress> none = [];

        for (var i = 0; i <= ResetSchedule.Attempts; i++)
        {
            Assert.That(await EntriesAsync(), Has.One.Items);
            await flows.EndAsync(family, none, static _ => true, none, CancellationToken.None);
            _clock.Advance(ResetSchedule.Interval);
        }

        Assert.That(await EntriesAsync(), Is.Empty);
        Assert.That(flows.HasPendingResets, Is.False);
    }

    [Test]
    public async Task A_connection_that_reuses_the_port_of_a_listed_entry_is_kept()
    {
        await InsertTcpAsync(1, former, "TIME_WAIT");

        await EndAsync(leaving: [], ReusePortAfterListing, redirected: []);

        Assert.That(await EntriesAsync(), Has.One.Items.And.All.Contains($"src={live} "));

        // The kernel replaces a closed entry in the same way when it sees a new SYN.
        bool ReusePortAfterListing(IPAddress server)
        {
            Task.Run(async () =>
            {
                await ConntrackAsync("-F");
                await InsertTcpAsync(1, live, "ESTABLISHED");
            }).GetAwaiter().GetResult();
            return Former.Contains(server);
        }
    }

    [Test]
    public async Task Only_a_connection_that_stays_unanswered_is_deleted([Values] bool isRedirected)
    {
        await InsertTcpAsync(1, former, "SYN_SENT");
        await InsertTcpAsync(2, former, "SYN_SENT");
        await InsertTcpAsync(3, former, "SYN_SENT");

        var ending = isRedirected
            ? EndAsync(leaving: [], Former.Contains, redirected: Former)
            : EndAsync(leaving: Former, static _ => false, redirected: []);
        await _clock.UntilTimerAsync(AnswerTime);

        // The first connection is answered, and the second expires.
        await ConntrackAsync($"-D -f {family} -p tcp --sport 1");
        await InsertTcpAsync(1, former, "ESTABLISHED");
        await ConntrackAsync($"-D -f {family} -p tcp --sport 2");
        _clock.Advance(AnswerTime);

        Assert.That(await ending, Is.EquivalentTo(isRedirected ? Former : []), "routes to keep");
        Assert.That(await EntriesAsync(), Has.One.Items.And.All.Contains("ESTABLISHED"));
    }

    [Test]
    public async Task A_connection_to_an_outside_server_with_an_address_of_a_cluster_subnet_is_kept()
    {
        await ConntrackAsync($"-I -t 600 -s {client} -d {former} -p tcp --sport 1 --dport 80 --state ESTABLISHED "
            + $"--mark {RouterRules.OutboundMark}");

        await EndAsync(leaving: [], Former.Contains, redirected: []);

        Assert.That(await EntriesAsync(), Has.One.Items);
    }

    private static string Ports(int source) =>
        $"--sport {source} --dport 8080 --reply-port-src 80 --reply-port-dst {source + 1000}";

    private Task<IReadOnlySet<IPAddress>> EndAsync(
        HashSet<IPAddress> leaving, Func<IPAddress, bool> isGone, HashSet<IPAddress> redirected) =>
        new ClientFlows(_lab.Programs, _lab.Router, TimeSpan.Zero, _clock)
            .EndAsync(family, leaving, flow => isGone(flow.Server), redirected, CancellationToken.None);

    private Task<string> InsertTcpAsync(int port, string server, string state, string more = "") =>
        InsertAsync(server, $"-p tcp {Ports(port)} --state {state} {more}");

    private Task<string> InsertAsync(string server, string protocol) =>
        ConntrackAsync($"-I -t 600 -s {client} -d {entry} -r {server} -q {client} {protocol}");

    private async Task<string[]> EntriesAsync() =>
        (await ConntrackAsync($"-L -f {family}")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private Task<string> ConntrackAsync(string arguments) => _lab.Programs.RunAsync(
        _lab.Router, ["conntrack", .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)], "",
        CancellationToken.None);
}
