namespace Orchestrator.Tests.Integration.Engines;

/// <summary>A smoke test on Engine 20.10, the oldest supported one, which Debian 12 installs.</summary>
[Category("Lab")]
internal sealed class OldestEngineTests
{
    private const string Dockerd = "/usr/sbin/dockerd";

    [Test]
    public async Task A_service_has_its_port_name_and_config_and_keeps_its_volume_through_an_update()
    {
        if (!File.Exists(Dockerd) || !(await Programs.RunAsync(Dockerd, "--version")).Output.Contains(" 20.10."))
            Assert.Ignore($"needs Engine 20.10 as {Dockerd}");
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, dockerd: Dockerd);
        var lab = cluster.Lab;
        Assert.That((await cluster.RunAsync("node", "ls")).Succeeded(), Does.Contain(" 20.10."));

        var script = Path.Combine(cluster.Manager.Scratch, "start");
        await File.WriteAllTextAsync(script, "#!/bin/sh\necho started >>/www/data/starts\nexec web\n");
        (await cluster.RunAsync("config", "create", "start", script)).Succeeded();
        (await cluster.RunAsync("network", "create", "-d", "overlay", "--attachable", "net")).Succeeded();
        (await cluster.RunAsync("service", "create", "--name", "web", "--no-resolve-image", "--network", "net",
            "--publish", "8080:80", "--config", "source=start,target=/start,mode=0755", "--update-monitor", "1s",
            "--mount", "source=data,target=/www/data", "nginx:latest", "/start")).Succeeded();
        (await cluster.RunAsync("service", "update", "--force", "--update-monitor", "1s", "web")).Succeeded();

        await Eventually.Get("both starts in the volume, through the published port",
            () => lab.ClientAsync("curl", "-sSm5", $"http://{lab.Address(1)}:8080/data/starts"),
            response => response.Output == "started\nstarted\n");
        var task = (await cluster.Api.WaitRunningAsync("web", 1))[0];
        string[] request = ["wget", "-qO-", "http://web/ok"];
        Assert.That(await lab.DockerAsync(1, ["exec", task.ContainerId, .. request]), Is.EqualTo("ok\n"));
        // Before Engine 28 the resolver of an attached container is installed while the container starts.
        var retried = $"for i in $(seq 30); do {string.Join(' ', request)} && exit; sleep 1; done; exit 1";
        Assert.That(await lab.DockerAsync(1, "run", "--network", "net", "busybox:local", "sh", "-c", retried), Is.EqualTo("ok\n"));
    }
}
