using Orchestrator.Control;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>One controller of a leader: decides what is due, and looks no further before all of that is answered.</summary>
internal sealed class ControllerWork
{
    private readonly SimulatedCluster _cluster;
    private readonly Office _office;
    private readonly ControllerAgenda _agenda;
    private readonly HashSet<string> _refused = [];
    private IReadOnlyList<string> _decided = [];
    private ulong _seen;
    private int _unanswered;
    private bool _looksSoon;

    public ControllerWork(SimulatedCluster cluster, Office office, IController controller)
    {
        (_cluster, _office) = (cluster, office);
        _agenda = new ControllerAgenda(controller, cluster.Random.NextDouble);
        LookSoon();
    }

    public void Request(string key)
    {
        _agenda.Request(key, _office.Manager.Clock.Steady);
        LookSoon();
    }

    public void LookSoon()
    {
        if (_looksSoon || _unanswered > 0)
            return;
        _looksSoon = true;
        _office.After(TimeSpan.FromMilliseconds(1), () =>
        {
            _looksSoon = false;
            Look();
        });
    }

    private void Look()
    {
        if (_unanswered > 0)
            return;
        var now = _office.Manager.Clock.Steady;
        if (_office.Manager.Store.ChangeSince(_seen) is { } change)
        {
            _agenda.Follow(change, now);
            _seen = change.Snapshot.Index;
        }
        _decided = _agenda.TakeDue(now);
        _refused.Clear();
        foreach (var key in _decided)
            foreach (var part in _agenda.Decide(new(_office.State, _office.Now, _cluster.Ids) { Usage = _office.Usage }, key, now))
            {
                _unanswered++;
                _office.Propose(part, applied => Answered(key, applied));
            }
        if (_unanswered == 0)
            Settle();
    }

    private void Answered(string key, Applied? applied)
    {
        if (applied is not { Accepted: true })
            _refused.Add(key);
        if (applied?.Refusal is { Kind: not RefusalKind.Stale } refusal)
            _cluster.Trace(() => $"a decision for {key} is refused: {refusal}");
        if (--_unanswered > 0)
            return;
        Settle();
        LookSoon();
    }

    private void Settle()
    {
        var now = _office.Manager.Clock.Steady;
        _agenda.Settle(_decided, [.. _refused], now);
        if (_agenda.NextDue is { } due)
            _office.After(due - now, LookSoon);
    }
}
