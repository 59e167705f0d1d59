namespace Orchestrator.Tests.Integration.Gateway;

[Category("Lab"), Category("Long")]
internal sealed class PortInferenceLabTests
{
    [Test]
    public async Task A_container_is_served_on_the_port_that_it_listens_on_through_an_update()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1);
        var created = await cluster.RunAsync("service", "create", "--name", "web", "--no-resolve-image", "--update-monitor", "1s",
            "--update-order", "start-first", "--stop-grace-period", "1s", "--domain", "web.test", "--domain-tls", "off", "busybox:local",
            "sh", "-c", "httpd -p 127.0.0.1:9000; echo $PORT >/tmp/port; exec httpd -f -h /tmp -p ${PORT:-8080}");
        created.Succeeded();
        Assert.That(await RouteAsync(), Is.EqualTo("8080 1 ready"));
        (await cluster.RunAsync("service", "update", "--env-add", "PORT=8081", "web")).Succeeded();
        Assert.That(await RouteAsync(), Is.EqualTo("8081 1 ready"));
        await Eventually.Get("the new task through the gateway",
            () => cluster.Lab.ClientAsync("curl", "-sSm5", "-H", "Host: web.test", $"http://{cluster.Lab.Address(1)}/port"),
            response => response.Output == "8081\n");

        async Task<string> RouteAsync() =>
            (await cluster.RunAsync("route", "ls", "--format", "{{.Port}} {{.Ready}} {{.Status}}")).Succeeded();
    }

    [Test]
    public async Task A_site_is_not_ready_until_its_domain_leads_to_a_port_that_the_gateway_reaches(
        [Values("docker", "process")] string runtime)
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, runtime);
        var created = await cluster.RunAsync("service", "create", "--name", "web", "--no-resolve-image", "--update-deadline", "1s",
            "--domain", "web.test", "--domain-port", "3000", "--domain-tls", "off", "busybox:local", "busybox", "sh", "-c",
            "busybox httpd -p 127.0.0.1:3000; exec busybox httpd -f -p 0.0.0.0:8080");
        Assert.That(created.ExitCode, Is.EqualTo(6), created.All);
        Assert.That(created.All, Does.Contain("listens on 127.0.0.1:3000, 0.0.0.0:8080, but its domain needs 0.0.0.0:3000"));
        var waiting = (await cluster.Api.TasksAsync("web")).Single();

        (await cluster.RunAsync("service", "update", "--domain-port", "8080", "--update-deadline", "10m", "web")).Succeeded();

        Assert.That((await cluster.Api.WaitRunningAsync("web", 1)).Single().Id, Is.EqualTo(waiting.Id));
    }
}
