using Orchestrator.Control;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Leader;

public sealed class ControllerWatchTests
{
    private static readonly ChangedKey Watched = new(Table.Nodes, "node");
    private static readonly ChangedKey Unwatched = new(Table.Secrets, "secret");

    [Test]
    public void A_controller_receives_only_the_keys_of_watched_tables() =>
        Assert.That(Received(new(StateSnapshot.Empty, [Unwatched, Watched])), Is.EqualTo("node"));

    [Test]
    public void A_change_of_other_tables_is_not_delivered() =>
        Assert.That(Received(new(StateSnapshot.Empty, [Unwatched])), Is.Null);

    [Test]
    public void A_full_resync_is_delivered() =>
        Assert.That(Received(new(StateSnapshot.Empty, null)), Is.EqualTo("all"));

    private static string? Received(StateChange change)
    {
        var agenda = new ControllerQueue(new EchoController(), () => 0);
        agenda.OnChange(change, DateTimeOffset.UnixEpoch);
        return agenda.TakeDue(DateTimeOffset.UnixEpoch).SingleOrDefault();
    }

    private sealed class EchoController : IController
    {
        public string Name => "echo";

        public TableSet Watches { get; } = new(Table.Nodes);

        public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before) =>
            [change.Keys is { } keys ? string.Join(' ', keys.Select(key => key.Key)) : "all"];

        public ControllerDecision Decide(ReconcileContext context, string key) => new([], null);
    }
}
