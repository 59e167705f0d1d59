using Orchestrator.Control;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Runs one controller: reconciles the due keys, then waits until all its proposals complete.</summary>
internal sealed class ControllerWork
{
    private readonly SimulatedCluster _cluster;
    private readonly Office _leader;
    private readonly ControllerQueue _agenda;
    private readonly HashSet<string> _refused = [];
    private IReadOnlyList<string> _decided = [];
    private ulong _seen;
    private int _inFlight;
    private bool _isScheduled;
    private bool _hasUnknownOutcome;

    public ControllerWork(SimulatedCluster cluster, Office leader, IController controller)
    {
        (_cluster, _leader) = (cluster, leader);
        _agenda = new ControllerQueue(controller, cluster.Random.NextDouble);
        LookSoon();
    }

    public void Request(string key)
    {
        _agenda.Request(key, _leader.Manager.Clock.Steady);
        LookSoon();
    }

    public void LookSoon()
    {
        if (_isScheduled || _inFlight > 0)
            return;
        _isScheduled = true;
        _leader.After(TimeSpan.FromMilliseconds(1), () =>
        {
            _isScheduled = false;
            Reconcile();
        });
    }

    private void Reconcile()
    {
        if (_inFlight > 0)
            return;
        var now = _leader.Manager.Clock.Steady;
        if (_leader.Manager.Store.ChangeSince(_seen) is { } change)
        {
            _agenda.OnChange(change, now);
            _seen = change.Snapshot.Index;
        }
        _decided = _agenda.TakeDue(now);
        _refused.Clear();
        var context = new ReconcileContext(_leader.State, _leader.Now, _cluster.Ids)
        {
            Usage = _leader.Usage, Reports = _leader.Sessions.Confirmations,
        };
        foreach (var key in _decided)
            foreach (var part in _agenda.Decide(context, key, now))
            {
                _inFlight++;
                _leader.Propose(part, applied => OnResult(key, applied));
            }
        if (_inFlight == 0)
            Settle();
    }

    private void OnResult(string key, Applied? applied)
    {
        if (applied is not { Accepted: true })
            _refused.Add(key);
        if (applied?.Rejection is { Kind: not RefusalKind.Stale } refusal)
            _cluster.Trace(() => $"a decision for {key} is refused: {refusal}");
        _hasUnknownOutcome |= applied is null;
        Continue();
    }

    /// <summary>Like the real loop, it commits an empty transaction after a proposal that may still be in the log.</summary>
    private void Continue()
    {
        if (_inFlight == 1 && _hasUnknownOutcome)
            _leader.Propose(Transaction.Of(), applied =>
            {
                _hasUnknownOutcome = applied is null;
                _leader.After(TimeSpan.FromSeconds(_hasUnknownOutcome ? 1 : 0), Continue);
            });
        else if (--_inFlight == 0)
        {
            Settle();
            LookSoon();
        }
    }

    private void Settle()
    {
        var now = _leader.Manager.Clock.Steady;
        _agenda.Complete(_decided, [.. _refused], now);
        if (_agenda.NextDue is { } due)
            _leader.After(due - now, LookSoon);
    }
}
