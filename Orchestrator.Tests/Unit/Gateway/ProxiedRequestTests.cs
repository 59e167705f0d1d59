using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The start and stop of a task that receives requests through proxies.</summary>
public sealed class ProxiedRequestTests
{
    [TestCase("0100FEA9", "01", "00000000", true)]
    [TestCase("0000000000000000FFFF0000FF3FFEA9", "01", "00000000", true)]
    [TestCase("0100FEA9", "04", "00000012", true)] // the response is still in the kernel
    [TestCase("0100FEA9", "08", "00000000", false)] // closed by the proxy
    [TestCase("014DFEA9", "01", "00000000", false)] // the host, through a published port
    [TestCase("0A02000A", "01", "00000000", false)]
    public void Only_an_open_connection_from_a_proxy_is_a_request(string peer, string state, string unsent, bool expected) =>
        Assert.That(
            ListeningPorts.ProxiedRequestsIn(
            [
                "   0: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
                $"   1: 0500000A:0050 {peer}:C350 {state} {unsent}:00000000 00:00000000 00000000     0        0 1 1 0 100",
            ]),
            Is.EqualTo(expected ? [$"{peer}:C350"] : Array.Empty<string>()));

    [Test]
    public void A_stream_that_the_proxy_has_closed_does_not_delay_the_stop_although_its_end_is_unread()
    {
        string[] table =
        [
            "   0: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
            "   1: 0500000A:0050 0100FEA9:C350 08 00000000:00000001 00:00000000 00000000     0        0 1 1 0 100",
        ];
        Assert.That(ListeningPorts.ProxiedRequestsIn(table), Is.Empty);
        Assert.That(ListeningPorts.AreInUse(table, onlyUnserved: false), Is.False);
    }

    [TestCase(30, 9, "all proxied")]
    [TestCase(30, 29, "proxied")]
    [TestCase(30, 30, "stop")]
    [TestCase(3, 5, "all")]
    [TestCase(3, 10, "stop")]
    public void Requests_delay_the_stop_for_the_grace_period_and_other_connections_for_10_seconds(int grace, int waited, string expected)
    {
        var wanted = Assignments.Networked();
        var story = new TaskStory(wanted with
        {
            Template = wanted.Template with { Container = wanted.Template.Container with { StopGracePeriod = TimeSpan.FromSeconds(grace) } },
        })
        { IsInUse = true };
        story.Run();
        story.Want(TaskState.Shutdown);
        Assert.That(
            TaskStepper.Next(story.View.Task, story.View.Observed, story.Now + TimeSpan.FromSeconds(waited)) switch
            {
                Step.Drain drain => $"{(drain.OnlyProxied ? "" : "all")} {(drain.WaitsForProxies ? "proxied" : "")}".Trim(),
                Step.Stop => "stop",
                var other => $"{other}",
            },
            Is.EqualTo(expected));
    }

    [Test]
    public void A_task_takes_new_requests_while_it_waits_for_a_long_one()
    {
        var wanted = Assignments.Networked();
        var story = new TaskStory(wanted with
        {
            Template = wanted.Template with { Container = wanted.Template.Container with { StopGracePeriod = TimeSpan.FromMinutes(1) } },
        })
        { IsInUse = true };
        story.Run();
        story.Want(TaskState.Shutdown);
        var (view, seen) = (story.View, (InspectResult.Present)story.View.Observed with { Requests = ["download"] });
        Assert.That(Next(1), Is.InstanceOf<Step.Drain>());

        view = TaskProgress.ApplyReport(view, (Step.Report)Next(7));
        Assert.That(view.Task.Status.AwaitsLongRequest);
        Assert.That(((Step.Drain)Next(59)).OnlyPeers, Is.EqualTo(["download"]));

        view = TaskProgress.ApplyReport(view, (Step.Report)Next(60));
        Assert.That(view.Task.Status.AwaitsLongRequest, Is.False);
        Assert.That(((Step.Drain)Next(70)).ExceptPeers, Is.EqualTo(["download"]), "later requests get their own grace period");

        Step Next(int seconds) => TaskStepper.Next(view.Task, seen, story.Now + TimeSpan.FromSeconds(seconds));
    }

    [Test]
    public void A_task_is_not_running_until_it_listens_on_the_port_of_its_domain()
    {
        var story = new TaskStory(Assignments.Networked() with
        {
            ServiceLabels = StringMap.Empty.Add(GatewayOptions.Domains.Label, "web.test").Add(GatewayOptions.Port.Label, "8080"),
            HttpPorts = [8080],
        })
        { Listens = false };
        story.Run();
        Assert.That(story.Status.Message, Is.EqualTo("waiting for the task to listen on port 8080"));
        story.Listens = true;
        story.After(TimeSpan.FromSeconds(1));
        Assert.That(story.Status.State, Is.EqualTo(TaskState.Running));
    }
}
