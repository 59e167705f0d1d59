using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.Tests.Unit.Traffic;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TrafficMeterTests
{
    private readonly string _directory = Directory.CreateTempSubdirectory("meter-").FullName;
    private readonly FakeTimeProvider _time = new();

    [TearDown]
    public void Remove() => Directory.Delete(_directory, recursive: true);

    [Test]
    public async Task The_first_rate_takes_two_readings_a_second_apart()
    {
        using var meter = new TrafficMeter(_directory, _time);
        Assert.That(await meter.ReadTotalsAsync(CancellationToken.None), Is.Null, "there is no proxy yet");
        _time.Advance(TimeSpan.FromMinutes(1));
        using var socket = new ControlSocket(Path.Combine(_directory, ProxyFiles.Socket(1)));
        using var life = new CancellationTokenSource();
        var served = 1000L;
        var proxy = socket.RunAsync(
            _ => new() { Requests = [new() { Service = new("web"), Caller = "gateway", Statuses = [0, served += 7] }] },
            TimeProvider.System, life.Token);
        var reading = meter.ReadAsync(new TrafficStreamRequest(), CancellationToken.None);
        await _time.UntilTimerAsync(TimeSpan.FromSeconds(1));
        _time.Advance(TimeSpan.FromSeconds(1));
        var traffic = await reading;
        await life.CancelAsync();
        await proxy;
        Assert.That((traffic.Window.TotalSeconds, traffic.Requests.Single().Total()), Is.EqualTo((1, 7)));
    }

    [Test]
    public async Task A_proxy_that_hangs_is_reported()
    {
        using var socket = new ControlSocket(Path.Combine(_directory, ProxyFiles.Socket(1)));
        using var meter = new TrafficMeter(_directory, _time);
        var reading = meter.ReadAsync(new TrafficStreamRequest(), CancellationToken.None);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.That((await reading).Error, Is.EqualTo("its proxy did not respond within 3 s"));
    }
}
