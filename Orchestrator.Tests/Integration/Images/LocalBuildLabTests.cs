using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.Images;

/// <summary>A single host with the classic image store, whose engine also builds.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class LocalBuildLabTests
{
    [Test]
    public async Task An_image_that_the_node_has_built_runs_without_an_export()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 1, overlay2Hosts: [1]);
        var folder = Directory.CreateDirectory($"{cluster.Manager.Scratch}/project").FullName;
        await File.WriteAllTextAsync($"{folder}/compose.yaml", """
            services:
              web:
                build: { dockerfile_inline: "FROM busybox:local\nCOPY compose.yaml /built\n" }
                command: sleep 999
                network_mode: none
                stop_grace_period: 0s
            """);

        (await Programs.RunAsync(
            "/usr/bin/env",
            [
                .. await LabTools.RequireBuildKitAsync(cluster.Lab.Directory), $"DOCKER_HOST=unix://{cluster.Lab.Socket(1)}",
                cluster.Manager.Program, "--host", $"unix://{cluster.Manager.Socket}",
                "stack", "deploy", "-d", "--build", "-c", $"{folder}/compose.yaml", "shop",
            ])).Succeeded();

        await cluster.Api.WaitRunningAsync("shop_web", 1);
        Assert.That((await cluster.MustAsync("exec shop_web cat /built")).Output, Does.Contain("dockerfile_inline"));
        // The push precedes the service. Later, the node may save the image itself if the task waits for a node.
        var createdAt = JsonNode.Parse((await cluster.MustAsync("service inspect shop_web")).Output)![0]!["CreatedAt"];
        var actions = await cluster.Lab.DockerAsync(
            1, "events", "--since=1", $"--until={createdAt}", "--filter=type=image", "--format={{.Action}}");
        Assert.That(actions, Does.Contain("tag").And.Not.Contain("save"));
        Assert.That(await cluster.Lab.DockerAsync(1, "images"), Does.Not.Contain("swarmnet-build"));
    }
}
