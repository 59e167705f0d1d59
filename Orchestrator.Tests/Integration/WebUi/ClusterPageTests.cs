using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Orchestrator.Tests.Integration.Backups;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>Three managers on Docker Engine, with backups in S3. The browser reaches the web UI over TLS, through a
/// proxy with a path prefix.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class ClusterPageTests : ManualTests
{
    private const string Client = "192.0.2.10";
    private const string Address = $"https://{Client}/swarm/";

    private const string Compose = """
        services:
          web:
            image: nginx
            init: true
            configs: [site]
            deploy:
              replicas: 3
              labels: {swarmnet.domain: shop.test, swarmnet.domain.port: "80", swarmnet.domain.tls: "off", swarmnet.pull: missing}
          database:
            image: busybox:local
            init: true
            command: [sh, -c, "echo ready to accept connections; sleep 9999"]
            volumes: [data:/data]
            deploy:
              labels: {swarmnet.pull: missing}
              placement: {constraints: [node.hostname==host3]}
        volumes: {data: {}}
        configs: {site: {content: hello}}
        """;

    private static readonly string[] Views =
    [
        "", "stacks", "stacks/shop", "services", "services/shop_web", "services/shop_database/logs", "services/shop_web/usage",
        "services/shop_web/history", "services/shop_web/settings", "tasks", "traffic", "nodes", "nodes/host3", "deploy", "networks",
        "volumes", "volumes/shop_data", "secrets", "configs", "events", "logs", "plugins", "users", "audit",
    ];

    private IPage _page = null!;

    [Test]
    public async Task A_stack_is_deployed_entered_and_restored_and_its_failures_are_shown()
    {
        await StartClusterAsync(hosts: 3, arguments: ["--ui-addr", "0.0.0.0:2378", "--ui-url", Address]);
        await Cluster.PromoteAllAsync();
        await using var s3 = await SeaweedServer.StartAsync(
            $"{Lab.Directory}/s3", Client, [8333, 18333, 9333, 19333, 8080, 18080, 8888, 18888], [.. Lab.Command, "client"]);
        using var proxy = await StartProxyAsync();
        await using var browser = await PageBrowser.StartAsync(Lab);
        _page = await browser.OpenAsync($"{Address}deploy#token={await RunAsync("swarmnet user create ada --role admin --token")}");

        await _page.GetByLabel("Stack name").FillAsync("shop");
        await _page.GetByLabel("Compose file").FillAsync(Compose);
        await _page.Button("Preview and deploy").ClickAsync();
        await Expect(_page.Preview()).ToContainTextAsync("+ service shop_web");
        await PageBrowser.CheckWidthsAsync(_page, "healthy-deployment");
        await _page.ConfirmAsync();
        await AwaitAsync($"curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' -H 'Host: shop.test' {Lab.Address(1)}", "200");
        await WriteInTerminalAsync();
        await BackUpAndRestoreAsync();
        await VisitAllAsync("healthy");

        await RunEachAsync($"""
            {Create} -d --name typo --constraint node.hostname==host2 registry.invalid/shop:1
            {Create} -d --name hungry --constraint node.hostname==host2 --limit-memory 8m --restart-condition none busybox:local tail /dev/zero
            """);
        await _page.GotoAsync(Address);
        var problems = _page.GetByRole(AriaRole.Region, new() { Name = "Needs attention" });
        await Expect(problems).ToContainTextAsync(new Regex("(?s)typo.*registry.invalid/shop:1"));
        await Expect(problems).ToContainTextAsync(new Regex("(?s)hungry.*memory"));
        await Cluster.Daemon(3).Kill9Async();
        await Lab.Cut(3);
        await Expect(problems).ToContainTextAsync("host3");
        await Expect(_page.GetByRole(AriaRole.Region, new() { Name = "host3" }).GetByRole(AriaRole.Link, new() { NameRegex = new(": running") }))
            .ToHaveCountAsync(0);
        await VisitAllAsync("bad");
        await browser.CloseAllAsync();
    }

    /// <summary>It ends with the lab.</summary>
    private async Task<System.Diagnostics.Process> StartProxyAsync()
    {
        await File.WriteAllTextAsync($"{Lab.Directory}/proxy.yaml", $$"""
            http:
              routers:
                ui: {rule: "PathPrefix(`/swarm/`)", service: ui, middlewares: [strip], tls: {} }
              middlewares:
                strip: {stripPrefix: {prefixes: [/swarm]} }
              services:
                ui: {loadBalancer: {servers: [{url: "https://{{Lab.Address(1)}}:2378"}]} }
            """);
        var proxy = Lab.StartInClient(
            await LabTools.RequireAsync("traefik"), "--entrypoints.web.address=:443", "--serversTransport.insecureSkipVerify",
            $"--providers.file.filename={Lab.Directory}/proxy.yaml", "--global.checkNewVersion=false");
        await AwaitAsync($"curl -sk --noproxy '*' {Address}signin.html", "<base href=\"/swarm/\">");
        return proxy;
    }

    private async Task WriteInTerminalAsync()
    {
        await _page.GotoAsync($"{Address}services/shop_database");
        await _page.GetByRole(AriaRole.Link, new() { Name = "shop_database.1" }).ClickAsync();
        await _page.Button("Open terminal").ClickAsync();
        var screen = _page.Locator(".xterm-rows");
        await Expect(screen).ToContainTextAsync("#");
        await _page.Keyboard.TypeAsync("echo first >/data/rows; echo written$((1+1))\n");
        await Expect(screen).ToContainTextAsync("written2");
        await PageBrowser.CheckWidthsAsync(_page, "healthy-task");
    }

    private async Task BackUpAndRestoreAsync()
    {
        await RunAsync($"""
            printf a-long-password | swarmnet secret create restic -
            printf {SeaweedServer.AccessKey} | swarmnet secret create s3-id -
            printf {SeaweedServer.SecretKey} | swarmnet secret create s3-key -
            swarmnet volume backup --repository s3:http://{Client}:8333/backups --password-secret restic \
              --access-key-secret s3-id --secret-key-secret s3-key --consistency live shop_data
            """);
        await _page.GotoAsync($"{Address}volumes/shop_data");
        await _page.Button("Back up now").ClickAsync();
        await _page.ConfirmAsync();
        await RunAsync("swarmnet exec shop_database sh -c 'echo second >/data/rows'");
        await _page.GetByRole(AriaRole.Button, new() { Name = "Restore snapshot" }).ClickAsync();
        await _page.GetByLabel("to confirm").FillAsync("shop_data");
        await _page.ConfirmAsync();
        await AwaitAsync("swarmnet exec shop_database cat /data/rows", "^first$");
    }

    private async Task VisitAllAsync(string day)
    {
        var main = _page.GetByRole(AriaRole.Main);
        foreach (var view in Views)
        {
            await _page.GotoAsync(Address + view);
            await Expect(main.GetByRole(AriaRole.Heading, new() { Level = 1 })).Not.ToHaveTextAsync(new Regex("Not found|No access"));
            await Expect(main).Not.ToContainTextAsync(new Regex("(Loading|Searching|Reading the repository)[^.]*…"));
            await PageBrowser.CheckWidthsAsync(_page, $"{day}-{view.Replace('/', '-')}");
        }
    }
}
