using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Gateway;

public sealed class PortDetectorTests
{
    [TestCase(new uint[] { 3000 }, 3000)]
    [TestCase(new uint[] { 80, 443 }, 80)]
    public void The_image_determines_the_port_and_the_task_is_awaited_on_it(uint[] exposed, int port)
    {
        var story = Start(PortDetection.Required, exposed, listens: false);
        Pass(story, 5);
        Assert.That(story.Status.Message, Is.EqualTo($"waiting for the task to listen on port {port}"));
        story.Listens = true;
        Pass(story, 1);
        Assert.That((story.Status.State, story.Status.Detected?.Exposed), Is.EqualTo((TaskState.Running, (int?)port)));
    }

    [Test]
    public void A_task_runs_once_its_only_port_has_settled()
    {
        var story = Start(PortDetection.Reported, [8080, 9090]);
        story.OpenPorts = [8080, 8080];
        Pass(story, 1);
        Assert.That(Summary(story), Is.EqualTo("Starting "));
        Pass(story, 2);
        Assert.That(Summary(story), Is.EqualTo("Running 8080"));
    }

    [Test]
    public void A_port_that_is_open_alone_for_a_moment_is_never_reported_alone()
    {
        var story = Start(PortDetection.Reported, []);
        story.OpenPorts = [9090];
        Pass(story, 1);
        story.OpenPorts = [9090, 8080];
        Pass(story, 5);
        Assert.That(Summary(story), Is.EqualTo("Running 8080 9090"));
        Assert.That(story.Reported.Select(status => status.Detected?.Listening.Length), Has.None.EqualTo(1));
    }

    [Test]
    public void A_port_that_opens_within_a_minute_counts_and_a_later_one_does_not_even_after_a_restart()
    {
        var story = Start(PortDetection.Reported, []);
        story.OpenPorts = [8080];
        Pass(story, 30);
        Restart(story);
        story.OpenPorts = [8080, 9090];
        Pass(story, 40);
        story.OpenPorts = [5005];
        Restart(story);
        Assert.That(story.Run(), Does.Not.Contain("scanports"));
        Pass(story, 10);
        Assert.That(Summary(story), Is.EqualTo("Running 8080 9090"));
    }

    [TestCase(PortDetection.Reported, "Running ")]
    [TestCase(PortDetection.Required, "Starting ")]
    public void Only_an_update_waits_longer_than_ten_seconds_for_a_port(PortDetection mode, string meanwhile)
    {
        var story = Start(mode, []);
        Pass(story, 120);
        Assert.That(Summary(story), Is.EqualTo(meanwhile));
        story.OpenPorts = [8080];
        Pass(story, 8);
        Assert.That(Summary(story), Is.EqualTo("Running 8080"));
    }

    [Test]
    public void An_ambiguous_port_holds_an_update_until_the_port_is_declared()
    {
        var story = Start(PortDetection.Required, []);
        story.OpenPorts = [8080, 9090];
        Pass(story, 120);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
        Assert.That(story.Status.Error, Does.EndWith("listens on 8080, 9090; set --domain-port"));
        Assign(story, PortDetection.Observed);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_running_task_is_scanned_only_after_it_gets_a_domain()
    {
        var story = Start(PortDetection.None, []);
        story.OpenPorts = [8080];
        Assert.That(story.After(TimeSpan.FromHours(1)), Is.Empty);
        Assign(story, PortDetection.Reported);
        Pass(story, 2);
        Assert.That(Summary(story), Is.EqualTo("Running 8080"));
    }

    [Test]
    public void The_ports_of_a_task_with_a_declared_port_are_reported_without_delaying_it()
    {
        var story = Start(PortDetection.Observed, []);
        Assert.That(Summary(story), Is.EqualTo("Running "));
        story.OpenPorts = [80];
        Pass(story, 5);
        Assert.That(Summary(story), Is.EqualTo("Running 80"));
    }

    [TestCase(new uint[0], "Running "), TestCase(new uint[] { 80 }, "Running 80")]
    public void Without_a_domain_only_a_task_that_exposes_a_port_is_scanned(uint[] exposed, string expected)
    {
        var story = Start(PortDetection.Observed, exposed, hasDomain: false);
        story.OpenPorts = [80];
        Pass(story, 5);
        Assert.That(Summary(story), Is.EqualTo(expected));
    }

    [Test]
    public void A_declared_port_is_awaited()
    {
        var story = new TaskStory(Assignments.Networked() with { HttpPorts = [8080] }) { Listens = false };
        story.Run();
        Assert.That(story.Status.Message, Is.EqualTo("waiting for the task to listen on port 8080"));
    }

    [Test]
    public void A_task_in_its_min_ready_period_runs_only_after_it_has_listened_for_the_whole_period(
        [Values(ContainerHealth.None, ContainerHealth.Healthy)] ContainerHealth health)
    {
        var wanted = Assignments.Networked() with
        {
            HttpPorts = [8080], PortDetection = PortDetection.Observed, MinReady = TimeSpan.FromSeconds(5),
        };
        var story = new TaskStory(wanted) { Listens = false, OnStart = started => started with { Health = health } };
        story.Run();
        Pass(story, 60);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
        Assert.That(story.Status.Error, Does.StartWith("not ready: the task does not listen on port 8080"));

        (story.Listens, story.OpenPorts) = (true, [8080]);
        story.Look();
        Pass(story, 3);
        Restart(story);
        Pass(story, 1);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
        Pass(story, 1);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void With_a_fallback_only_a_checked_task_runs_during_its_min_ready_period([Values] bool isChecked)
    {
        var wanted = Assignments.Networked() with { MinReady = TimeSpan.FromSeconds(5), HasFallback = true };
        var health = isChecked ? ContainerHealth.Healthy : ContainerHealth.None;
        var story = new TaskStory(wanted) { OnStart = started => started with { Health = health } };
        story.Run();
        Pass(story, 3);
        Restart(story);
        Pass(story, 1);
        Assert.That((story.Status.IsServing, story.Status.AwaitsMinReady), Is.EqualTo((isChecked, isChecked)));

        Pass(story, 1);
        Assert.That((story.Status.IsServing, story.Status.AwaitsMinReady), Is.EqualTo((true, false)));
    }

    private static TaskStory Start(PortDetection mode, uint[] exposed, bool listens = true, bool hasDomain = true)
    {
        var labels = hasDomain ? StringMap.Empty.Add("swarmnet.domain", "a.test") : StringMap.Empty;
        var story = new TaskStory(Assignments.Networked() with { PortDetection = mode, ServiceLabels = labels })
        {
            Listens = listens, OnStart = container => container with { Exposed = [.. exposed] },
        };
        story.Run();
        return story;
    }

    private static void Pass(TaskStory story, int seconds)
    {
        for (var tick = 0; tick < seconds * 10; tick++)
            story.After(TimeSpan.FromMilliseconds(100));
    }

    private static void Assign(TaskStory story, PortDetection mode)
    {
        var task = story.View.Task;
        story.View = story.View with { Task = task.Merge(task.Assignment with { PortDetection = mode }) };
        story.Run();
    }

    /// <summary>The record comes from disk, and the container from a list, which has no details.</summary>
    private static void Restart(TaskStory story) => story.View = new TaskAndContainer(
        RecordSerializer.Deserialize<TaskRecord>(RecordSerializer.Serialize(story.View.Task)).AfterRestart(),
        InspectResult.Of(new ContainerObservation("c1", story.View.Task.TaskId, ContainerState.Running)));

    private static string Summary(TaskStory story) =>
        $"{story.Status.State} {string.Join(' ', story.Status.Detected?.Listening ?? [])}";

    [TestCase(5672, 100, TaskState.Starting), TestCase(5672, 140, TaskState.Running), TestCase(9229, 5, TaskState.Running)]
    public void A_task_waits_for_the_exposed_ports_of_its_peers(int peerPort, int seconds, TaskState expected)
    {
        var story = new TaskStory(Assignments.Networked() with { PeerPorts = [peerPort] })
        {
            Listens = false, OnStart = container => container with { Exposed = [5671, 5672] },
        };
        story.Run();
        Pass(story, seconds);
        Assert.That(story.Status.State, Is.EqualTo(expected));
    }

    [Test]
    public void Those_ports_are_reported_together_with_Running_so_that_the_next_replica_waits_too()
    {
        var story = new TaskStory(Assignments.Networked() with { PeerPorts = [5672], PortDetection = PortDetection.Observed })
        {
            Listens = false, OnStart = container => container with { Exposed = [5671, 5672] },
        };
        story.Run();
        Pass(story, 20);
        (story.Listens, story.OpenPorts) = (true, [5672, 9229]);
        Pass(story, 10);

        Assert.That(story.Reported.First(status => status.State == TaskState.Running).Detected?.Listening, Is.EqualTo([5672]));
        Assert.That(Summary(story), Is.EqualTo("Running 5672 9229"), "scanning continues");
    }
}
