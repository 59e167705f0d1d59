using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>A job that may not be restarted depends on a database. Both run on node a, which is then drained.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DrainedJobMoveTests
{
    private readonly MovingCluster _moving = new();
    private ServiceId _database;
    private ServiceId _job;

    private VolumeCluster Cluster => _moving.Cluster;

    [Test]
    public void The_move_of_the_database_waits_until_the_job_has_ended([Values] bool isImageVolume)
    {
        Start(isImageVolume);
        Drain(isImageVolume ? StringMap.Empty : StringMap.Empty.Add(LabelNames.MoveVolumes, "true"));
        Cluster.Plane.Advance(TimeSpan.FromHours(2));
        _moving.Run();
        Assert.That((_moving.Move.Phase, Cluster.NodesOf(_database)), Is.EqualTo((VolumeMovePhase.Waiting, "a")));
        Assert.That(_moving.Move.Message, Does.Contain("work.1").And.Contain("--deadline 0s a"));

        // The long wait does not count towards the limit of the next one.
        Cluster.Plane.SetNodeState(_moving.Move.Target!.Value.Value, NodeState.Unknown);
        Cluster.Report(Cluster.Plane.Running(_job).Single(), TaskState.Complete);
        _moving.Decide();
        Assert.That(_moving.Move.Phase, Is.EqualTo(VolumeMovePhase.Waiting));
        Cluster.Plane.SetNodeState(_moving.Move.Target!.Value.Value, NodeState.Ready);
        _moving.Run();
        Assert.That((_moving.Move.Phase, Cluster.NodesOf(_database)), Is.EqualTo((VolumeMovePhase.Completed, "b")));
    }

    [Test]
    public void A_move_with_a_stated_deadline_does_not_wait()
    {
        Start(isImageVolume: false);
        Drain(StringMap.Empty.Add(LabelNames.MoveVolumes, "true").Add(LabelNames.DrainDeadline, "0s"));
        Assert.That(_moving.Move.Phase, Is.EqualTo(VolumeMovePhase.Completed));
    }

    private void Start(bool isImageVolume)
    {
        Cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        Cluster.Set(Availability.Pause, "b", "c");
        var volume = new ImageVolume { Path = "/data", EngineName = new('a', 64), IsWritten = true, IsOfDatabase = true };
        if (isImageVolume)
            Cluster.AddToEngine("a", volume.EngineName);
        Cluster.ImageVolumesOf = (task, state) =>
            isImageVolume && !task.IsOfJob() && task.NodeId!.Value.Value == "a" && state >= TaskState.Running ? [volume] : [];
        _database = Cluster.Plane.AddService("db", 1, spec => isImageVolume ? spec : VolumeCluster.Mounting(spec, VolumeCluster.Named("data")));
        Cluster.Run();
        _job = Cluster.Plane.AddService("work", 1, spec => spec with
        {
            Mode = new() { Kind = ModeKind.ReplicatedJob, TotalCompletions = 1 },
            Template = spec.Template with { Restart = new() { Condition = RestartCondition.None } },
            // The cluster leaves the task of a one-off command running.
            Labels = spec.Labels.Add(ServiceOptions.DependsOn.Label, "db").Add(OneOffLabels.Source, "other"),
        });
        Cluster.Run(rounds: 4);
        Cluster.Set(Availability.Active, "b", "c");
    }

    private void Drain(ImmutableSortedDictionary<string, string> labels)
    {
        Cluster.Plane.ChangeNode("a", node => node with { Spec = node.Spec with { Availability = Availability.Drain, Labels = labels } });
        _moving.Run();
    }
}
