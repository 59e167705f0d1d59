using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Streams;

namespace Orchestrator.Tests.Unit.Streams;

[CancelAfter(120_000)]
internal sealed class LocalStreamTests
{
    [Test]
    public async Task A_manager_that_stops_resets_the_blocked_stream_of_its_own_agent(CancellationToken ct)
    {
        var (node, invited) = (new NodeId("a"), "");
        var broker = new StreamBroker(InviteAsync, new FakeTimeProvider(), IdSource.Secure);
        using var stopping = new CancellationTokenSource();
        var opening = broker.OpenAsync(node, new StatsStreamRequest(), ct);
        await using var agent = new NodeStream(broker.TryConnectLocally(invited, node, stopping.Token)!);
        await FrameStream.WriteFrameAsync(agent, new StreamResponse(), ct);
        await using var manager = await opening;
        Task[] blocked = [agent.CopyToAsync(Stream.Null, ct), agent.WriteAsync(new byte[4 << 20], ct).AsTask()];

        await stopping.CancelAsync();

        await Task.WhenAll(blocked).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(blocked.Select(task => task.Exception?.InnerException), Is.All.InstanceOf<IOException>());

        Task<DialBackOutcome> InviteAsync(NodeId target, string id, CancellationToken limit)
        {
            invited = id;
            return Task.FromResult(DialBackOutcome.Sent);
        }
    }
}
