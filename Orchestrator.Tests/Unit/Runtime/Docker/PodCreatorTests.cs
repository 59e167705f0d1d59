using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class PodCreatorTests
{
    [Test]
    public async Task The_pause_container_has_the_network_settings_and_the_others_join_it()
    {
        var bodies = new ConcurrentQueue<JsonNode>();
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (context.Request.Method == "POST")
                bodies.Enqueue((await JsonNode.ParseAsync(context.Request.Body))!);
            await context.Json("""{"Id":"p1"}""");
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var main = RuntimeTasks.Task("t1", new ContainerSpec { Image = "web", Hostname = "name", Hosts = ["192.0.2.1 db.test"] }) with
        {
            HostPorts = [new PortConfig { Target = 80, Published = 8080, Mode = PublishMode.Host }],
        };
        var role = new PodRole("", await runtime.PrepareAsync(PodRole.PauseFor(main), default));
        await runtime.PrepareAsync(main with { Pod = role with { NameInPod = "side", SharesPid = true } }, default);
        await runtime.PrepareAsync(main with { Pod = role }, default);

        Assert.That(string.Join('\n', bodies.Select(Summary)), Is.EqualTo("""
            swarmnet.invalid/pause:1|name|t1/_pause|||shareable||True|True
            web||t1/side||container:p1|container:p1|container:p1|False|False
            web|||t1|container:p1|container:p1||False|False
            """));

        static string Summary(JsonNode body) => string.Join('|', body["Image"], body["Hostname"], body["Labels"]![LabelNames.PodContainer],
            body["Labels"]!["com.docker.swarm.task.id"], body["HostConfig"]!["NetworkMode"], body["HostConfig"]!["IpcMode"],
            body["HostConfig"]!["PidMode"], body["HostConfig"]!["PortBindings"]?["80/tcp"] is not null, body["HostConfig"]!["ExtraHosts"] is not null);
    }

    [Test]
    public void A_pod_on_a_network_has_the_id_of_its_task_as_the_default_host_name()
    {
        var pause = PodRole.PauseFor(RuntimeTasks.Task("t1", new ContainerSpec { Image = "web" }));
        Assert.That(PodCreator.HostnameOf(pause), Is.Empty);
        Assert.That(PodCreator.HostnameOf(pause with { Networks = [new RuntimeNetwork(new NetworkId("n"), "n", "")] }), Is.EqualTo("t1"));
    }

    [TestCase("t1/side", "side")]
    [TestCase("t0/side", "")]
    public void A_member_label_that_an_image_has_from_another_task_is_ignored(string label, string member) => Assert.That(
        ContainerLabels.NameInPodOf(new Dictionary<string, string> { [LabelNames.PodContainer] = label }, new TaskId("t1")), Is.EqualTo(member));
}
