using System.Net;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>Without a health check or probe, a task with a domain is ready only once the gateway can reach it.</summary>
public sealed class DomainListenerTests
{
    private const string Address = "10.0.1.5";

    [TestCase("127.0.0.1:3000"), TestCase("[::1]:3000"), TestCase("[::ffff:127.0.0.1]:3000")]
    [TestCase("[::]:3000 (IPv6 only)"), TestCase("[fd00::5]:3000 (IPv6 only)")]
    [TestCase("10.0.2.5:3000", Description = "the task's address on another network")]
    [TestCase("0.0.0.0:8080")]
    public void No_timer_makes_an_unreachable_task_ready_and_its_error_names_the_listener(string socket)
    {
        var story = Start(Site(3000), sockets: [socket, "127.0.0.11:41234"]);
        Pass(story, 900);
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Starting));
        Assert.That(story.Status.Error, Is.EqualTo($"not ready: the task listens on {socket}, but its domain needs 0.0.0.0:3000"));
    }

    [TestCase("0.0.0.0:3000"), TestCase("[::]:3000"), TestCase($"{Address}:3000"), TestCase($"[::ffff:{Address}]:3000")]
    public void A_reachable_task_is_ready_at_once(string socket) =>
        Assert.That(Start(Site(3000), sockets: [socket, "127.0.0.1:9229"]).Status.IsServing, Is.True);

    [Test]
    public void A_slow_start_is_ready_within_a_second_of_listening()
    {
        var story = Start(Site(3000));
        Pass(story, 400);
        Assert.That(story.Status.Error, Is.EqualTo("not ready: the task listens on no TCP port, but its domain needs 0.0.0.0:3000"));
        story.OpenPorts = [3000];
        Pass(story, 1);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_task_that_starts_from_zero_is_ready_as_soon_as_it_listens([Values] bool hasStatedPort)
    {
        // Without a stated port, the managers remember the one that was detected before.
        var site = (hasStatedPort ? Site(3000) : Site()) with { HttpPorts = [3000], PortDetection = PortDetection.Observed };
        var story = Start(site with { ServiceLabels = site.ServiceLabels.Add("swarmnet.autoscale", "min=0,max=1") });
        Pass(story, 30);
        Assert.That(story.Status.IsServing, Is.False);
        story.OpenPorts = [3000];
        story.After(TimeSpan.FromMilliseconds(50));
        Assert.That(story.Status.IsServing, Is.True);
    }

    [TestCase("debug port"), TestCase("second route"), TestCase("mesh port")]
    public void Another_port_that_never_listens_only_delays_the_task(string kind)
    {
        var story = Start(WithSecondPort(kind), sockets: ["0.0.0.0:3000"]);
        Pass(story, 11);
        Assert.That(story.Status.IsServing, Is.True);
        Assert.That(story.Reported.Select(status => status.Error), Has.All.Empty);
    }

    [TestCase("debug port", false), TestCase("second route", true), TestCase("mesh port", false)]
    public void Only_the_port_of_a_route_counts(string kind, bool isReady)
    {
        var story = Start(WithSecondPort(kind), sockets: ["0.0.0.0:9229"]);
        Pass(story, 60);
        Assert.That(story.Status.IsServing, Is.EqualTo(isReady));
    }

    [Test]
    public void The_timer_decides_in_a_sandbox_also_in_an_update(
        [Values("runsc", "io.containerd.kata.v2", "unknown")] string runtime, [Values] bool isUpdate)
    {
        var story = Start(Site(3000) with { MinReady = isUpdate ? TimeSpan.Zero : null }, container => container with { Runtime = runtime });
        Pass(story, 11);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_service_can_move_into_a_sandbox()
    {
        var story = Start(Site(3000) with { PredecessorPorts = [3000] }, container => container with { Runtime = "runsc" });
        Pass(story, 11);
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_health_check_decides_instead() =>
        Assert.That(Start(Site(3000), container => container with { Health = ContainerHealth.Healthy }).Status.IsServing, Is.True);

    [TestCase("ready", true), TestCase("startup", true), TestCase("live", false)]
    public void A_probe_decides_instead_if_it_delays_readiness(string probe, bool decides)
    {
        var site = Site(3000);
        var story = Start(site with { ServiceLabels = site.ServiceLabels.Add($"swarmnet.{probe}.tcp", "3000") });
        story.View = story.View with { Task = story.View.Task with { IsReady = true } };
        Pass(story, 60);
        Assert.That(story.Status.IsServing, Is.EqualTo(decides));
    }

    [Test]
    public void Without_a_stated_port_the_exposed_one_must_listen()
    {
        var story = Start(Site(), container => container with { Exposed = [80] }, ["0.0.0.0:3000"]);
        Pass(story, 60);
        Assert.That(story.Status.Error, Does.EndWith("listens on 0.0.0.0:3000, but its domain needs 0.0.0.0:80"));
    }

    [Test]
    public void Without_any_known_port_the_task_is_ready_once_its_port_is_detected()
    {
        var story = Start(Site(), sockets: ["127.0.0.1:3000"]);
        Pass(story, 60);
        Assert.That(story.Status.Error, Does.EndWith("listens on 127.0.0.1:3000, but its domain needs a port on 0.0.0.0"));
        story.OpenPorts = [8080];
        Pass(story, 10);
        Assert.That(story.Reported.First(status => status.IsServing).Detected?.Listening, Is.EqualTo([8080]));
    }

    [Test]
    public void An_ambiguous_port_holds_a_new_task_until_the_port_is_stated()
    {
        var story = Start(Site());
        story.OpenPorts = [3000, 9090];
        Pass(story, 120);
        Assert.That(story.Status.Error, Does.EndWith("listens on 3000, 9090; set --domain-port"));
        Assert.That((story.Status.State, story.Status.Details.Kind), Is.EqualTo((TaskState.Starting, TaskErrorKind.NotReady)));
        Assign(story, Site(3000));
        Assert.That(story.Status.IsServing, Is.True);
    }

    [Test]
    public void A_corrected_or_removed_domain_ends_the_wait([Values] bool isRemoved)
    {
        var story = Start(Site(80), sockets: ["0.0.0.0:3000"]);
        Pass(story, 60);
        Assert.That(story.Status.IsServing, Is.False);
        story.Reported.Clear();
        Assign(story, isRemoved ? Assignments.Networked() : Site(3000));
        Assert.That(story.Reported.Select(status => status.IsServing), Is.Not.Empty.And.All.True);
    }

    [Test]
    public void A_running_task_keeps_serving_when_it_gets_a_domain_or_an_upgraded_daemon([Values] bool isUpgrade)
    {
        var story = Start(isUpgrade ? Site(3000) with { DomainTarget = null } : Assignments.Networked());
        Pass(story, 11);
        var reports = story.Reported.Count;
        if (isUpgrade) // the record comes from disk, and the container from a list
            story.View = new(
                RecordSerializer.Deserialize<TaskRecord>(RecordSerializer.Serialize(story.View.Task)).AfterRestart(),
                InspectResult.Of(new ContainerObservation("c1", story.View.Task.TaskId, ContainerState.Running)));
        Assign(story, Site(3000));
        Pass(story, 60);
        Assert.That(story.Status.IsServing, Is.True);
        Assert.That(story.Reported, Has.Count.EqualTo(reports));
    }

    [Test]
    public void A_container_that_restarts_in_place_must_listen_again()
    {
        var story = Start(Site(3000) with { InPlaceRestart = new() }, sockets: ["0.0.0.0:3000"]);
        story.OtherSockets = [];
        story.RunWith(story.Container! with { State = ContainerState.Exited, ExitCode = 1, Pid = 0 });
        Pass(story, 60);
        Assert.That(story.Status.Error, Does.StartWith("not ready: the task listens on no TCP port"));
        story.OpenPorts = [3000];
        Pass(story, 1);
        Assert.That(story.Status.IsServing, Is.True);
    }

    /// <param name="ports">none for a domain without a stated port</param>
    private static Assignment Site(params int[] ports) => Assignments.Networked() with
    {
        ServiceLabels = StringMap.Empty.Add("swarmnet.domain", "a.test"),
        PortDetection = ports.Length > 0 ? PortDetection.Observed : PortDetection.Reported,
        HttpPorts = [.. ports],
        DomainTarget = new() { Address = Address, Ports = [.. ports], UsesDetectedPort = ports.Length == 0 },
    };

    private static Assignment WithSecondPort(string kind) => kind switch
    {
        "debug port" => Site(3000) with { IngressPorts = [new() { Target = 9229, Published = 9229 }] },
        "second route" => Site(3000, 9229),
        _ => Site(3000) with { HttpPorts = [3000, 9229] },
    };

    private static TaskStory Start(
        Assignment assignment, Func<ContainerObservation, ContainerObservation>? onStart = null, string[]? sockets = null)
    {
        var story = new TaskStory(assignment)
        {
            ChecksOpenPorts = true,
            OnStart = onStart ?? (container => container with { Runtime = "runc" }),
            OtherSockets =
            [
                .. (sockets ?? []).Select(text => new ListeningSocket(IPEndPoint.Parse(text.Split(' ')[0]), text.Contains(' '))),
            ],
        };
        story.Run();
        return story;
    }

    private static void Assign(TaskStory story, Assignment assignment)
    {
        story.View = story.View with { Task = story.View.Task.Merge(assignment) };
        Pass(story, 1);
    }

    private static void Pass(TaskStory story, int seconds)
    {
        for (var second = 0; second < seconds; second++)
            story.After(TimeSpan.FromSeconds(1));
    }
}
