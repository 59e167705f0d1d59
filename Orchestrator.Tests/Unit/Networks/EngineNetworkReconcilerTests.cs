using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Security;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Networks;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class EngineNetworkReconcilerTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly TestPki _pki = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly KnownNetworks _known = new();
    private readonly FakeRuntime _runtime;
    private readonly NodeIdentity _identity;
    private readonly EngineNetworkReconciler _keeper;
    private readonly Task _run;

    public EngineNetworkReconcilerTests()
    {
        _runtime = new FakeRuntime(_clock);
        _identity = _pki.Worker();
        var options = new AgentOptions { DataDirectory = "/", Hostname = "alpha" };
        _keeper = new EngineNetworkReconciler(
            new AgentContext(options, _runtime, new LiveIdentity(_identity), _clock)
            {
                Loggers = NullLoggerFactory.Instance, Network = new FakeNodeNetwork(),
            }, _known);
        _known.Changed = _keeper.RequestSync;
        _run = _keeper.RunAsync(_stop.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Assert.That(() => _run, Throws.InstanceOf<OperationCanceledException>());
        _stop.Dispose();
        await _runtime.DisposeAsync();
        _identity.Dispose();
        _pki.Dispose();
    }

    [Test]
    public async Task The_runtime_receives_all_networks_at_each_change()
    {
        _known.Apply(new NetworkUpdate
        {
            Complete = true,
            Networks =
            [
                Network("shop") with { Attachable = true },
                Network("lan") with { EngineDriver = "macvlan", ConfigFrom = "lan-config", Options = StringMap.Empty.Add("a", "b") },
            ],
        });
        await AssertSentAsync(1, "lan macvlan lan-config a=b", "shop   ");

        _known.Apply(new NetworkUpdate { RemovedNetworks = [new NetworkId("lan")], Networks = [Network("back")] });
        await AssertSentAsync(2, "back   ", "shop   ");
    }

    [Test]
    public async Task Attachable_networks_are_synced_again_without_a_change()
    {
        _known.Apply(new NetworkUpdate { Complete = true, Networks = [Network("shop") with { Attachable = true }] });
        foreach (var seconds in new[] { 10, 1 })
        {
            await _clock.UntilTimerAsync(TimeSpan.FromSeconds(seconds));
            _clock.Advance(TimeSpan.FromSeconds(seconds));
        }
        await AssertSentAsync(2, "shop   ");
    }

    [Test]
    public async Task A_failed_network_update_is_retried()
    {
        _runtime.Before = (_, _) => throw new RuntimeException(RuntimeFailure.Unavailable, "the engine is away");
        _known.Apply(new NetworkUpdate { Complete = true, Networks = [Network("shop")] });
        await _clock.UntilTimerAsync(TimeSpan.FromSeconds(5));
        Assert.That(_runtime.KeptNetworks, Is.Empty);

        _runtime.Before = static (_, _) => Task.CompletedTask;
        _clock.Advance(TimeSpan.FromSeconds(5));
        await AssertSentAsync(1, "shop   ");
    }

    [Test]
    public async Task The_runtime_keeps_its_networks_until_the_first_manager_update()
    {
        _keeper.RequestSync(isUrgent: true);
        _known.Apply(new NetworkUpdate { Complete = true, Networks = [Network("shop")] });
        await Eventually.True("the runtime is told", () => !_runtime.KeptNetworks.IsEmpty);
        Assert.That(_runtime.KeptNetworks.First().Single().Name, Is.EqualTo("shop"));
    }

    private async Task AssertSentAsync(int times, params string[] networks)
    {
        await Eventually.True("the runtime is told", () => _runtime.KeptNetworks.Count == times);
        Assert.That(
            _runtime.KeptNetworks.Last().Select(network => $"{network.Name} {network.EngineDriver} {network.ConfigFrom} "
                + string.Join(',', network.Options.Select(option => $"{option.Key}={option.Value}"))),
            Is.EqualTo(networks));
    }

    private static RoutedNetwork Network(string name) => new() { Id = new NetworkId(name), Number = 1, Name = name };
}
