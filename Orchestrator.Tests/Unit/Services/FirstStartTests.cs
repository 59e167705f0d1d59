using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Sessions;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Tasks;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>The managers' assignment goes to the agent's state machine, whose container fails its health check.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FirstStartTests
{
    private const string Data = "--mount src=data,dst=/data";
    private const string RollsBack = "--update-failure-action rollback";

    private static readonly NewMount Empty = new("/data", "/volumes/data");
    private static readonly NewMount Written = Empty with { ChangedAt = DateTimeOffset.MaxValue };

    private CommandCluster _shop = null!;
    private bool _reportsImageVolumes = true;

    private VolumeCluster Cluster => _shop.Cluster;

    private Service Service => Cluster.State.Services.Values.Single();

    private ServiceTask Newest => Cluster.Plane.Wanted(Service.Id).MaxBy(task => task.Meta.CreatedAt)!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.RunsTasks = false;
        Cluster.Plane.Propose(new Transaction { Format = Formats.Current });
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase(Data, false, true)]
    [TestCase("--mount type=bind,src=/srv/db,dst=/data", false, true)]
    [TestCase($"{Data} --health-cmd ok --health-start-period 10s", false, true)]
    [TestCase($"{Data} --label swarmnet.semantics=swarm", false, true)]
    [TestCase("", true, true)]
    [TestCase($"{Data} --health-cmd ok --health-start-period 1s", false, false)]
    [TestCase("--mount src=t-{{.Task.ID}},dst=/data", false, false)]
    [TestCase("--label swarmnet.semantics=swarm", true, false)]
    [TestCase("--mode replicated-job", true, false)]
    public async Task A_first_start_on_a_new_volume_is_spared_if_the_volume_is_kept(string flags, bool isDeclared, bool isSpared)
    {
        await CreateAsync(flags);
        Assert.That(IsSpared(Start(Empty with { IsDeclared = isDeclared })), Is.EqualTo(isSpared));
    }

    [Test]
    public async Task An_image_volume_with_a_mount_inside_is_spared_if_the_node_reports_it_as_kept([Values] bool isKept)
    {
        await CreateAsync("--mount src=content,dst=/data/content");
        _reportsImageVolumes = isKept;
        Assert.That(IsSpared(Start(Empty with { IsDeclared = true })), Is.EqualTo(isKept));
    }

    [Test]
    public async Task A_start_on_existing_data_or_after_a_success_is_not_spared()
    {
        await CreateAsync(Data);
        Assert.That(IsSpared(Start()), Is.False);
        var story = Start(Written);
        story.RunWith(story.Container! with { Health = ContainerHealth.Healthy });
        Assert.That(story.Status.IsServing);
        story.RunWith(story.Container! with { Health = ContainerHealth.Unhealthy });
        Assert.That(IsSpared(story), Is.False);
    }

    [TestCase("", 30), TestCase("--update-deadline 2h", 120)]
    public async Task A_start_that_hangs_is_stopped_in_the_end(string flags, int minutes)
    {
        await CreateAsync($"{Data} {flags}");
        var story = Start(Empty);
        story.After(TimeSpan.FromMinutes(minutes - 1));
        Assert.That(IsSpared(story));
        story.After(TimeSpan.FromMinutes(1));
        Assert.That(IsSpared(story), Is.False);
    }

    [Test]
    public async Task A_restarted_daemon_inspects_the_container_before_it_decides()
    {
        await CreateAsync(Data);
        var story = Start(Written);
        var listed = story.Container! with { Pid = 0, StartedAt = null, NewMounts = [] };
        story.View = TaskProgress.Initial(story.View.Task.AfterRestart(), [listed], isFresh: true);
        Assert.That(story.Run(), Does.StartWith("inspect"));
        Assert.That(IsSpared(story));
    }

    [TestCase(Data), TestCase("--health-cmd ok --mount src=data,dst=/var/lib/postgresql/data", "postgres:17")]
    public async Task A_broken_first_deployment_fails_at_its_deadline_and_keeps_its_task(string flags, string image = "app")
    {
        await CreateAsync($"{flags} --update-deadline 1m", image);
        var status = Start(Empty).Status with { Timestamp = Cluster.Plane.Now };
        status = image == "app" ? status : new() { State = TaskState.Starting, Timestamp = Cluster.Plane.Now };
        var task = Newest;
        Cluster.Plane.Apply([.. StatusDecision.Decide(
            Cluster.State, [new(task.NodeId!.Value, new() { TaskId = task.Id, Status = status })], Cluster.Plane.Now)]);
        Assert.That(Verdict().Stage, Is.EqualTo(RolloutStage.Pending));
        Cluster.Plane.Advance(TimeSpan.FromMinutes(1));
        Cluster.Plane.Settle();
        Assert.That((Verdict().Stage, Newest.Id), Is.EqualTo((RolloutStage.Failed, task.Id)));

        RolloutStatus Verdict() => ServiceVerdict.Of(new(Cluster.State, Cluster.Plane.Now, Cluster.Plane.Ids), Service);
    }

    [TestCase(Data, RollsBack, "empty", false)]
    [TestCase(Data, "", "empty", false)]
    [TestCase("", RollsBack, "empty declared", false)]
    [TestCase("", $"{RollsBack} --mount-add src=data,dst=/data", "written", false)]
    [TestCase("", $"{RollsBack} --mount-add src=data,dst=/data", "written declared", true)]
    [TestCase("", "--mount-add src=data,dst=/data", "written", true)]
    [TestCase(Data, $"{RollsBack} --mount-add src=next,dst=/data", "written", true)]
    public async Task An_update_fails_as_fast_as_ever_unless_it_fills_a_new_data_volume(
        string created, string updated, string volume, bool isSpared)
    {
        await CreateAsync(created);
        Cluster.Run();
        await _shop.SucceedAsync($"service update -d --no-resolve-image --env-add A=1 {updated} db");
        Cluster.Plane.Settle();
        var mount = volume.StartsWith("written", StringComparison.Ordinal) ? Written : Empty with { ChangedAt = DateTimeOffset.MinValue };
        Assert.That(IsSpared(Start(mount with { IsDeclared = volume.EndsWith("declared", StringComparison.Ordinal) })), Is.EqualTo(isSpared));
    }

    [Test]
    public async Task A_restart_on_a_volume_that_the_service_leaves_empty_is_not_spared()
    {
        await CreateAsync(Data);
        Cluster.Run();
        Cluster.Report(Newest, TaskState.Failed);
        Cluster.Plane.Settle();
        Assert.That(IsSpared(Start(Empty)), Is.False);
    }

    [TestCase("postgres:17", true), TestCase("app", false)]
    public async Task A_database_is_spared_when_it_resumes_after_a_backup(string image, bool isSpared)
    {
        await CreateAsync($"{RollsBack} --health-cmd ok --mount src=data,dst=/var/lib/postgresql/data", image);
        var story = new TaskStory(Cluster.AssignmentOf(Newest) with { Desired = TaskState.Running });
        story.Run();
        Suspend(new() { Number = 1, Reason = "backup", Limit = TimeSpan.FromMinutes(1) });
        story.OnStart = container => container with { Health = ContainerHealth.Unhealthy, StartedAt = story.Now };
        Suspend(null);
        story.After(TimeSpan.FromMinutes(1));
        Assert.That(story.Container!.State == ContainerState.Running, Is.EqualTo(isSpared));

        void Suspend(Suspension? suspension)
        {
            story.View = story.View with { Task = story.View.Task.Merge(story.View.Task.Assignment with { Suspension = suspension }) };
            story.Run();
            story.After(TimeSpan.FromSeconds(5));
        }
    }

    [Test]
    public async Task A_sidecar_on_a_new_volume_is_neither_restarted_nor_ready([Values] bool isNew)
    {
        await CreateAsync(Data);
        var assigned = Cluster.AssignmentOf(Newest);
        var spec = new PodContainer { Name = "db", Kind = PodContainerKind.Sidecar, Container = assigned.Template.Container };
        var task = TaskRecord.New(assigned with { Template = assigned.Template with { Pod = new() { Containers = [spec] } } });
        var unhealthy = new ContainerObservation("c1", task.TaskId, ContainerState.Running)
        {
            NameInPod = "db", Health = ContainerHealth.Unhealthy, NewMounts = isNew ? [Empty] : [],
        };
        var sidecar = new PodView(
            task with { Status = new() { State = TaskState.Starting } }, InspectResult.Absent with { PodContainers = [unhealthy] }).Containers[0];
        Assert.That((sidecar.MustRestart, sidecar.IsReady), Is.EqualTo((!isNew, false)));
    }

    private static bool IsSpared(TaskStory story)
    {
        story.After(TimeSpan.FromSeconds(5)); // an unhealthy task first leaves load balancing
        return story is { Container.State: ContainerState.Running, Status.Details.IsInStartGrace: true };
    }

    private async Task CreateAsync(string flags, string image = "app")
    {
        await _shop.SucceedAsync($"service create -d --no-resolve-image --name db {flags} {image}");
        Cluster.Plane.Settle();
    }

    private TaskStory Start(params NewMount[] mounts)
    {
        var story = new TaskStory(Cluster.AssignmentOf(Newest) with { Desired = TaskState.Running });
        var volumes = mounts.Where(mount => _reportsImageVolumes && mount.IsDeclared)
            .Select(mount => new ImageVolume { Path = mount.Target, EngineName = new('a', 64) });
        story.OnStart = container => container with
        {
            Health = ContainerHealth.Unhealthy, StartedAt = story.Now, NewMounts = [.. mounts], Volumes = [.. volumes],
        };
        story.Run();
        return story;
    }
}
