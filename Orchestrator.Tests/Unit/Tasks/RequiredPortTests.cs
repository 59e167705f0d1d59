using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>How an agent reports the ports with traffic, and requires them of the next version.</summary>
public sealed class RequiredPortTests
{
    private static readonly ImmutableArray<PortConfig> Published =
        [new() { Target = 80, Published = 8080 }, new() { Target = 443, Published = 8443 }];

    private static Assignment Successor => Assignments.Networked() with { IngressPorts = Published, PredecessorPorts = [80, 443, 9090] };

    [TestCase("ingress"), TestCase("host"), TestCase("domain"), TestCase("exposed")]
    public void No_timer_makes_a_task_ready_that_lacks_the_ports_of_its_predecessor(string kind)
    {
        var assignment = kind switch
        {
            "ingress" => Successor,
            "host" => Assignments.Of() with { HostPorts = Published, PredecessorPorts = [80] },
            "domain" => Successor with { IngressPorts = [], HttpPorts = [80] },
            _ => Successor with { IngressPorts = [], PortDetection = PortDetection.Required },
        };
        var story = Start(assignment, container => container with { Exposed = [80] });
        Pass(story, 1800);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
        Assert.That(story.Status.Error, Does.StartWith("not ready: the task does not listen on port 80"));
        story.OpenPorts = [80];
        Pass(story, 200);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void Another_port_of_the_replicas_is_no_substitute()
    {
        var story = Start(Successor with { PeerPorts = [9090] }, container => container with { Exposed = [9090] });
        story.OpenPorts = [9090];
        Pass(story, 300);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
    }

    [TestCase("no longer published"), TestCase("only UDP"), TestCase("never listened"), TestCase("health check")]
    public void Other_tasks_need_not_listen(string kind)
    {
        var assignment = kind switch
        {
            "no longer published" => Successor with { PredecessorPorts = [9090] },
            "only UDP" => Successor with { IngressPorts = [Published[0] with { Protocol = PortProtocol.Udp }] },
            "never listened" => Successor with { PredecessorPorts = [] },
            _ => Successor,
        };
        var health = kind == "health check" ? ContainerHealth.Healthy : ContainerHealth.None;
        var story = Start(assignment, container => container with { Health = health });
        Pass(story, 15);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_published_port_is_reported_at_once_even_among_many_and_without_EXPOSE([Values] bool hasAddress)
    {
        var assignment = hasAddress ? Assignments.Networked() : Assignments.Of();
        var story = Start(assignment with { HostPorts = [Published[0]], PortDetection = PortDetection.Observed }, container => container);
        story.OpenPorts = [1, 2, 3, 4, 5, 6, 7, 8, 80];
        Pass(story, 2);
        Assert.That(story.Status.Detected?.Listening, Is.EqualTo([80]));
        Pass(story, 5);
        int[] expected = hasAddress ? [1, 2, 3, 4, 5, 6, 7, 80] : [80];
        Assert.That(story.Status.Detected?.Listening, Is.EqualTo(expected), "the host's other ports are not the task's");
    }

    private static TaskStory Start(Assignment assignment, Func<ContainerObservation, ContainerObservation> onStart)
    {
        var story = new TaskStory(assignment) { ChecksOpenPorts = true, OnStart = onStart };
        story.Run();
        return story;
    }

    private static void Pass(TaskStory story, int seconds)
    {
        for (var second = 0; second < seconds; second++)
            story.After(TimeSpan.FromSeconds(1));
    }
}
