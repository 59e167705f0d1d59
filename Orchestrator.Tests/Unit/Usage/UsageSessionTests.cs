using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Traffic;
using Orchestrator.NodeAgent.Usage;
using Orchestrator.Tests.Support.Gateway.Proxy;
using Orchestrator.Tests.Unit.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Usage;

internal sealed class UsageSessionTests
{
    private static readonly ServiceId Web = new("web");

    [Test]
    public async Task An_agent_reports_usage_once_the_leader_asks()
    {
        await using var rig = new AgentRig();
        var manager = await rig.AddManagerAsync();
        rig.Start(manager.Address);
        var session = await manager.SessionAsync();
        await session.HearAsync<AgentHello>();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        Assert.That(await session.HearAsync<AgentMessage>(next => next is UsageReport or AgentStatusReport),
            Is.InstanceOf<AgentStatusReport>());

        await session.SendAsync(manager.Settings with { UsagePeriod = TimeSpan.FromMilliseconds(500) });
        Assert.That((await session.HearAsync<UsageReport>(report => report.Host is not null)).Host!.Value.Memory, Is.Positive);
    }

    [Test]
    public void Requests_are_summed_over_proxies_through_their_replacement()
    {
        var arrivals = new RequestArrivals();
        Assert.That(Read(0, Proxy("a", 5000)), Is.Null, "the requests before the first reading are no rate");
        Assert.That(Read(2, Proxy("a", 5020, inFlight: 3)), Is.EqualTo((10.0, 3)));
        Assert.That(Read(3, Proxy("a", 5022), new ProxyReport { Instance = "b", Load = new() }), Is.EqualTo((2.0, 0)));
        Assert.That(Read(4, Proxy("a", 5024, inFlight: 1) with { IsDraining = true }, Proxy("b", 6, 1)), Is.EqualTo((8.0, 2)));
        Assert.That(Read(6, Proxy("b", 2)), Is.EqualTo((1.0, 0)), "a reset counter");
        Assert.That(Read(8, Proxy("c", 2)), Is.Null, "a crash loses requests");
        Assert.That(Read(10, Proxy("c", 2)), Is.EqualTo((0.0, 0)));
        Assert.That(Read(12, Proxy("c", 2), new ProxyReport { Instance = "older" }), Is.Null);
        Assert.That(Read(14), Is.Null, "the proxies did not respond");
        Assert.That(Read(16, Proxy("c", 9_000_000)), Is.Null, "its total is not an increase");

        (double, int)? Read(int second, params ProxyReport[] reports) =>
            arrivals.Add([.. reports], TimeSpan.FromSeconds(second)) is { } samples
                ? (samples.Sum(sample => sample.PerSecond), samples.Sum(sample => sample.InFlight))
                : null;

        static ProxyReport Proxy(string instance, long admitted, int inFlight = 0) => new()
        {
            Instance = instance, Load = new() { Services = [new() { Service = Web, Admitted = admitted, InFlight = inFlight }] },
        };
    }

    [Test]
    public async Task Request_rates_are_read_from_a_proxy_over_its_control_socket()
    {
        await using var proxy = await ProxyRig.StartAsync();
        await proxy.ServeAsync();
        using var directory = new TemporaryDirectory();
        using var socket = new ControlSocket(Path.Combine(directory.Path, ProxyFiles.Socket(1)));
        using var life = new CancellationTokenSource();
        var serving = socket.RunAsync(proxy.Server.Respond, TimeProvider.System, life.Token);
        var time = new FakeTimeProvider();
        var meter = new RequestMeter(directory.Path, time);
        await proxy.SendAsync();
        Assert.That(await meter.SampleAsync(life.Token), Is.Null);

        for (var i = 0; i < 6; i++)
            await proxy.SendAsync();
        time.Advance(TimeSpan.FromSeconds(2));
        var sample = (await meter.SampleAsync(life.Token))!.Value.Single();

        Assert.That((sample.ServiceId.Value, sample.PerSecond), Is.EqualTo(("shop-id", 3.0)));
        await life.CancelAsync();
        await serving;
    }

    [Test]
    public void Memory_pressure_begins_at_once_and_ends_after_30_seconds_well_above_the_threshold()
    {
        var monitor = new MemoryMonitor(new FreeSpaceThreshold(10, long.MaxValue));
        Assert.That(Observe(0, 100), Is.EqualTo((0, false)));
        Assert.That(Observe(1, 90), Is.EqualTo((10, true)));
        Assert.That(Observe(100, 149), Is.EqualTo((0, true)));
        Assert.That(Observe(129, 150), Is.EqualTo((0, true)));
        Assert.That(Observe(130, 150), Is.EqualTo((0, false)));

        (long, bool) Observe(int second, long available) =>
            (monitor.Observe(1000, available, TimeSpan.FromSeconds(second)), monitor.Pressure.Length > 0);
    }

    [Test]
    public void By_default_a_host_at_93_percent_is_not_under_pressure_and_recovers_from_one([Values(512, 4096, 262144)] long mebibytes)
    {
        var (monitor, total) = (new MemoryMonitor(new Executable.Configuration.DaemonOptions().MinFreeMemory), mebibytes * ControlPlane.MiB);
        Assert.That(monitor.Observe(total, 0, TimeSpan.Zero), Is.Positive);
        monitor.Observe(total, total * 7 / 100, TimeSpan.FromMinutes(1));
        Assert.That(monitor.Pressure, Is.Empty);
    }
}
