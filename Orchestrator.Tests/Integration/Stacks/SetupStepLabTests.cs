namespace Orchestrator.Tests.Integration.Stacks;

[Category("Lab"), Category("Long")]
internal sealed class SetupStepLabTests
{
    [Test]
    public async Task A_step_finishes_but_a_server_that_exits_with_0_on_docker_stop_is_restarted()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1);
        var file = Path.Combine(cluster.Manager.Scratch, "compose.yaml");
        await File.WriteAllTextAsync(file, """
            services:
              seed: {image: "busybox:local", command: ["true"]}
              web: {image: "busybox:local", command: [sh, -c, "trap 'exit 0' TERM; sleep 36000 & wait"]}
            """);
        var deployed = await cluster.RunAsync("stack", "deploy", "-q", "--resolve-image", "never", "-c", file, "shop");
        deployed.Succeeded();
        Assert.That(deployed.Errors, Does.Not.Contain("Warning"));

        var stopped = await ServerAsync();
        await cluster.Lab.DockerAsync(1, "stop", stopped);
        await Eventually.Get("another container of the server", ServerAsync, id => id.Length > 0 && id != stopped);
        Assert.That(await cluster.Api.TasksAsync("shop_seed"), Has.Length.EqualTo(1));

        async Task<string> ServerAsync() => (await cluster.Lab.DockerAsync(1, "ps", "-qf", "name=shop_web")).Trim();
    }
}
