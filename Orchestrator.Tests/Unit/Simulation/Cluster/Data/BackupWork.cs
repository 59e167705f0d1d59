using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The leader's backup loop and its workers, as events. The product's planners make the decisions.</summary>
internal sealed class BackupWork(DataScenario scenario, Office office)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>The steps in progress, by run id.</summary>
    private readonly Dictionary<string, NodeConnection> _steps = new(StringComparer.Ordinal);

    private SortedMap<BackupRun> Runs => office.State.All(StoredKinds.BackupRuns);

    public void Schedule() => office.After(Interval, () => office.Write(
        BackupScheduler.Decide(office.State, office.Now, scenario.Cluster.Ids.Next).FirstOrDefault([]), _ => Plan()));

    private void Plan()
    {
        var changes = BackupPlanner.Decide(office.State, office.Now, _steps.ContainsKey);
        office.Write(changes, isAccepted =>
        {
            Supervise();
            if (isAccepted && !changes.IsEmpty)
                Plan();
            else
                Schedule();
        });
    }

    private void Supervise()
    {
        foreach (var (id, node) in _steps.ToArray())
            if (Runs.GetValueOrDefault(id) is not { Error.Length: 0 })
            {
                node.Close();
                _steps.Remove(id);
            }
        foreach (var run in Runs.Values.Where(run => BackupPlanner.NeedsWorker(run) && !_steps.ContainsKey(run.Id)))
            Attempt(run, _steps[run.Id] = new NodeConnection(scenario, office, run.NodeId!.Value));
    }

    private void Attempt(BackupRun run, NodeConnection node)
    {
        if (!BackupPlanner.MayAttempt(run))
        {
            Finish(run, new ResticResult { Error = "the run was interrupted" }, []);
            return;
        }
        Write(run, latest => [Change.Update(latest with { Attempts = latest.Attempts + 1, Waiting = "" })], () =>
        {
            var plan = new StepPlan(office.State, run);
            CallNext(run, node, plan, plan.Calls().GetEnumerator());
        });
    }

    private void CallNext(BackupRun run, NodeConnection node, StepPlan plan, IEnumerator<StepCall> calls)
    {
        try
        {
            if (!calls.MoveNext())
            {
                Finish(run, plan.Result, plan.Listings);
                return;
            }
            var request = calls.Current.Request;
            var task = request.Operation is ResticOperation.BackUpStream or ResticOperation.RestoreStream
                ? CommandTargets.Find(office.State, run, plan.Copy)
                : null;
            scenario.Restic.Run(node, request, task?.Id, result => office.After(TimeSpan.Zero, () => Receive(result)));
        }
        catch (StorageException e)
        {
            Finish(run, new ResticResult { Error = e.Message }, plan.Listings);
        }

        void Receive(ResticResult? result)
        {
            if (result is null)
            {
                office.After(RetryDelay, () => _steps.Remove(run.Id));
                return;
            }
            calls.Current.Result = result;
            CallNext(run, node, plan, calls);
        }
    }

    private void Finish(BackupRun run, ResticResult result, IReadOnlyList<VolumeSnapshots> listings) => Write(
        run, latest => new RunTransitions(office.State, latest, office.Now).AfterStep(result, listings),
        () => _steps.Remove(run.Id));

    /// <summary>Decides again until the write is accepted, or the run has left the phase.</summary>
    private void Write(BackupRun run, Func<BackupRun, ImmutableArray<Change>> decide, Action done)
    {
        if (!Runs.TryGetValue(run.Id, out var latest) || latest.Phase != run.Phase || !BackupPlanner.NeedsWorker(latest))
        {
            _steps.Remove(run.Id);
            return;
        }
        office.Write(decide(latest), isAccepted =>
        {
            if (isAccepted)
                done();
            else
                office.After(Interval, () => Write(run, decide, done));
        });
    }
}
