using Orchestrator.Control.Store;
using Orchestrator.Manager.Sessions;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A node reports facts about its containers, and the leader stores only what follows from them.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ContainerFactsTests
{
    private static readonly NodeId Node = new("a");
    private static readonly TaskId Id = new("t");
    private static readonly ImageVolume Volume = new() { Path = "/data", EngineName = new('a', 64) };

    private readonly ControlPlane _plane = new();

    private TaskStatus Stored => _plane.State.Task(Id)!.Status;

    [SetUp]
    public void SetUp()
    {
        _plane.AddNode("a");
        var service = _plane.AddService("db", 0);
        _plane.Apply(Change.Create(new ServiceTask
        {
            Id = Id, ServiceId = service, Revision = 1, NodeId = Node, Status = new() { State = TaskState.Preparing },
        }));
    }

    [Test]
    public void Only_a_path_on_a_writable_mount_is_reported_as_the_value_of_a_variable()
    {
        var facts = FactsReader.Read(new()
        {
            Config = new() { Env = ["DIR=/data/pg-17", "PASSWORD=secret", "KEY=/k3y", "URL=/data/app.db?key=secret", "FILE=/etc/key", "BARE"] },
            Mounts = [new() { Destination = "/data", RW = true }, new() { Destination = "/etc/key" }],
        }, "")!;
        Assert.That(facts.Variables, Is.EqualTo(["DIR=/data/pg-17", "PASSWORD", "KEY", "URL", "FILE", "BARE"]));
        Assert.That(facts.WritableTargets, Is.EqualTo(["/data"]));
    }

    [TestCase("mysqld", true), TestCase("mongod", true), TestCase("redis-server", false), TestCase("/backup.sh", false)]
    public void Only_the_volume_of_a_database_server_is_stored_as_one(string command, bool isDatabase)
    {
        Report(Running(command));
        Assert.That((Stored.Volumes.Single().IsOfDatabase, Stored.Facts.Length), Is.EqualTo((isDatabase, 0)));
    }

    [Test]
    public void The_results_of_an_older_node_are_stored_and_outlast_its_upgrade()
    {
        WriterClaim claim = new() { Target = "/data", Server = DatabaseKind.Postgres };
        Report(new() { State = TaskState.Starting, Claim = claim, Volumes = [Volume with { IsOfDatabase = true }] });
        Report(Running("unknown"));
        Assert.That((Stored.State, Stored.Claim, Stored.Volumes.Single().IsOfDatabase), Is.EqualTo((TaskState.Running, claim, true)));
    }

    [TestCase("mysqld"), TestCase("nginx")]
    public void A_stored_status_causes_no_further_report_or_write(string command)
    {
        var task = new TaskRecord { Assignment = Assignments.Writer(), Status = Running(command) };
        Report(task.Status);
        Assert.That(task.AddsNothingTo(Stored));
        Assert.That(task.NeedsReport(Stored, isCompleteSet: false), Is.False);
        Assert.That(Decide(task.Status), Is.Empty);
    }

    [Test]
    public void Facts_that_an_older_leader_has_ignored_are_reported_to_the_next_one()
    {
        var task = new TaskRecord { Assignment = Assignments.Writer(), Status = Running("mysqld") };
        Report(task.Status with { Facts = [] });
        Assert.That(task.NeedsReport(Stored, isCompleteSet: true));
        Report(task.Status);
        Assert.That(Stored.Claim?.Server, Is.EqualTo(DatabaseKind.MySql));
        Assert.That(task.NeedsReport(Stored, isCompleteSet: true), Is.False);
    }

    private static TaskStatus Running(string command) => new()
    {
        State = TaskState.Running, Volumes = [Volume], Facts = [new() { Command = [command], WritableTargets = ["/data"] }],
    };

    private ImmutableArray<Change> Decide(TaskStatus status) =>
        StatusDecision.Decide(_plane.State, [new(Node, new() { TaskId = Id, Status = status })], _plane.Now);

    private void Report(TaskStatus status) => _plane.Apply([.. Decide(status)]);
}
