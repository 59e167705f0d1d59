using Orchestrator.NodeAgent.Gateway.Proxy;

namespace Orchestrator.Tests.Integration.Gateway;

[Category("Lab"), Category("Long")]
internal sealed class TraefikMigrationLabTests
{
    private LabCluster _cluster = null!;

    [Test]
    public async Task Traefik_and_the_gateway_serve_different_sites_until_the_last_one_has_moved()
    {
        var traefik = await LabTools.RequireAsync("traefik");
        await using var cluster = _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        await RunAsync("network create -d overlay sites");
        string[] mounts = ["/var/run/docker.sock", traefik, "/lib", "/lib64"];
        await RunAsync("service create -d --no-resolve-image --name traefik --network sites "
            + "--constraint node.hostname==host1 -p published=80,target=80,mode=host "
            + string.Concat(mounts.Select(path => $"--mount type=bind,source={path},target={path},readonly "))
            + $"busybox:local {traefik} --global.checknewversion=false --entrypoints.web.address=:80 "
            + "--providers.swarm.exposedbydefault=false --providers.swarm.refreshseconds=1");
        await CreateSiteAsync("old", "-l traefik.enable=true -l traefik.http.routers.old.rule=Host(`old.test`) "
            + "-l traefik.http.services.old.loadbalancer.server.port=80");
        await ExpectAsync(1, "http://old.test", "old");

        await RunAsync("node update --label-add edge=true host2");
        await RunAsync("gateway update --constraint-add node.labels.edge==true");
        await CreateSiteAsync("new", "--domain new.test=80");
        await ExpectAsync(2, "http://new.test", "new");
        await ExpectAsync(2, $"http://any{HealthEndpoint.HealthPath}", "ok");
        await ExpectAsync(1, "http://old.test", "old");
        await ExpectAsync(1, "http://new.test", "404 page not found");
        Assert.That(await RunAsync("route ls --format {{.Status}}"), Is.EqualTo("ready"));
        Assert.That(await FromTaskAsync(1, "/"), Is.EqualTo("old"), "a task on the gateway's node reaches Traefik");
        Assert.That(await FromTaskAsync(2, HealthEndpoint.HealthPath), Is.EqualTo("ok"));

        await RunAsync("gateway update --http-port 8080 --https-port 8443 --constraint-rm node.labels.edge==true");
        await RunAsync("service update -d --publish-rm 80 --publish-add 80:80 traefik");
        foreach (var host in new[] { 1, 2 })
        {
            await ExpectAsync(host, "http://new.test:8080", "new");
            await ExpectAsync(host, "http://old.test", "old");
        }

        await RunAsync("service update -d --domain-add old.test=80 old");
        await RunAsync("service rm traefik");
        await RunAsync("gateway update --http-port 80 --https-port 443");
        await ExpectAsync(1, "https://old.test", "old");
        await ExpectAsync(2, "http://new.test", "new");
    }

    private async Task<string> RunAsync(string line, params string[] more) =>
        (await _cluster.RunAsync([.. line.Split(' '), .. more])).Succeeded();

    private Task<string> CreateSiteAsync(string name, string flags) => RunAsync(
        $"service create -d --no-resolve-image --name {name} --network sites --constraint node.hostname==host2 {flags}",
        "busybox:local", "sh", "-c", $"echo {name} >/tmp/index.html; exec httpd -f -h /tmp");

    private Task<string> FromTaskAsync(int host, string path) =>
        RunAsync($"exec new wget -Y off -qO- --header Host:old.test http://{_cluster.Lab.Address(host)}{path}");

    /// <summary>Follows the redirect to HTTPS, on the same host.</summary>
    private async Task ExpectAsync(int host, string url, string body) => await Eventually.Get(
        $"'{body}' for {url} on host {host}",
        () => _cluster.Lab.ClientAsync(
            "curl", "-sSkLm5", "--noproxy", "*", "--connect-to", $"::{_cluster.Lab.Address(host)}:", url),
        response => response.Output.Trim() == body);
}
