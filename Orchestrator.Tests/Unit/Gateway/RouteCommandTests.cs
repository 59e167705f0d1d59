using System.Net;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Gateway;

internal sealed class RouteCommandTests : RouteFixture
{
    private const string Deploy = "deploy -d --resolve-image never shop";

    [Test]
    public async Task Create_ls_and_inspect_show_the_URLs()
    {
        await Host.CreateServiceAsync("plain");
        Assert.That((await SucceedAsync("service ls")).Out, Does.Not.Contain("URLS"));
        var created = await SucceedAsync(Create("shop", "--domain shop.test --domain shop.test/api=81"));
        Assert.That(created.Out, Is.EqualTo($"{Host.State.ServiceNamed("shop")!.Id}\n"));
        Assert.That(created.Error, Is.EqualTo("URL: https://shop.test\nURL: https://shop.test/api\n"));
        Assert.That((await SucceedAsync("service ls")).Out, Does.Match("PORTS +URLS\n").And.Contain("https://shop.test, https://shop.test/api"));
        Assert.That((await SucceedAsync("service inspect --pretty shop")).Out, Does.Match("URLs: +https://shop.test, "));
    }

    [Test]
    public async Task Route_ls_shows_ports_ready_tasks_and_status()
    {
        await SucceedAsync(Create("shop", "--domain shop.test --domain shop.test/api=81 --domain-redirect www.shop.test --domain-tls off"));
        await SucceedAsync(Create("blog", "--domain blog.test --domain-port 3000"));
        await SucceedAsync(Create("wiki", "--domain wiki.test --publish 8000:8080"));
        await AddTaskAsync("shop", 1, new DetectedPorts { Listening = [8080] });
        await AddTaskAsync("shop", 2, null);
        await AddTaskAsync("wiki", 1, null);
        Assert.That(Rows((await SucceedAsync("route ls")).Out), Is.EqualTo("""
            HOST PATH SERVICE PORT TLS READY STATUS
            blog.test / blog 3000 internal 0 no ready task
            shop.test / shop 8080 off 1 ready
            shop.test /api shop 81 off 2 ready
            wiki.test / wiki 8080 internal 1 certificate pending
            www.shop.test / shop off redirects to shop.test
            """));
        Assert.That((await SucceedAsync("route ls --format {{.URL}} blog")).Out, Is.EqualTo("https://blog.test\n"));
    }

    [Test]
    [Category("Slow")]
    public async Task An_update_ends_with_the_reason_why_a_URL_does_not_work()
    {
        await SucceedAsync(Create("shop", "--domain shop.test --domain-tls off"));
        await AddTaskAsync("shop", 1, null);
        Assert.That((await SucceedAsync("service update --domain-add shop.test/api=81 shop")).Error,
            Does.Contain("URL: http://shop.test (port unknown: ").And.EndWith("URL: http://shop.test/api\n"));
        Assert.That((await SucceedAsync("service update -q --label-add a=b shop")).Error,
            Does.StartWith("Warning: http://shop.test (port unknown: "));
    }

    [TestCase(0, new int[0], "port unknown", "let the program listen on 0.0.0.0")]
    [TestCase(0, new[] { 8080, 9090 }, "port ambiguous", "the tasks listen on ports 8080, 9090")]
    [TestCase(80, new[] { 8080 }, "wrong port", "the image exposes port 80, but the tasks listen on 8080")]
    public async Task Explain_and_doctor_name_a_problem_with_the_port(int exposed, int[] listening, string status, string cause)
    {
        await SucceedAsync(Create("shop", "--domain shop.test --domain-tls off"));
        await AddTaskAsync("shop", 1, listening.Length == 0 ? null : new DetectedPorts { Exposed = exposed, Listening = [.. listening] });
        foreach (var output in await DiagnoseAsync())
            Assert.That(output, Does.Contain($"shop.test of service shop: {status}").And.Contain(cause).And.Contain("--domain-port PORT shop"));
        await SucceedAsync(Update("shop", "--domain-port 81"));
        foreach (var output in await DiagnoseAsync())
            Assert.That(output, Does.Contain(listening.Length == 0
                ? "shop.test is ready"
                : $"the route leads to port 81, but the tasks were seen listening only on {listening[0]}"));
        await SucceedAsync(Update("shop", "--domain-port 8080"));
        foreach (var output in await DiagnoseAsync())
            Assert.That(output, Does.Contain("shop.test is ready"));
    }

    [TestCase("", "shop.test has no address")]
    [TestCase("10.0.0.1", "shop.test is ready")]
    [TestCase("192.0.2.9", "the A record of shop.test points to 192.0.2.9")]
    [TestCase("10.0.0.1 2001:db8::9", "the AAAA record of shop.test points to 2001:db8::9")]
    public async Task DNS_that_points_elsewhere_is_a_hint(string addresses, string message)
    {
        Host.Context.Manager = Host.Context.Manager! with
        {
            Resolver = (_, _) => Task.FromResult<IPAddress[]?>([.. addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPAddress.Parse)]),
        };
        await SucceedAsync(Create("shop", "--domain shop.test=80 --domain-tls off"));
        await AddTaskAsync("shop", 1, null);
        var outputs = await DiagnoseAsync();
        Assert.That(outputs, Has.All.Contain(message));
        Assert.That(outputs[0], Does.Not.Contain("error:"));
    }

    [Test]
    public async Task A_resolver_that_does_not_respond_is_abandoned()
    {
        var clock = new FakeTimeProvider();
        await SucceedAsync(Create("shop", "--domain shop.test=80 --domain-tls off"));
        await AddTaskAsync("shop", 1, null);
        Host.Context.Manager = Host.Context.Manager! with
        {
            Time = clock,
            Resolver = (_, _) =>
            {
                clock.Advance(TimeSpan.FromSeconds(3));
                return new TaskCompletionSource<IPAddress[]?>().Task;
            },
        };
        Assert.That((await SucceedAsync("explain service shop")).Out, Does.Contain("ok: shop.test is ready"));
    }

    [Test]
    public async Task Explain_and_doctor_name_nodes_that_do_not_serve()
    {
        await SucceedAsync(Create("shop", "--domain shop.test"));
        await SetNetworkingAsync(new NodeNetworking { PortConflicts = ["tcp/8080 other (1)", "tcp/443 nginx (812)"] });
        Assert.That(await DiagnoseAsync(), Has.All.Contain("has a problem on manager1: its ports are taken: tcp/443 nginx (812)")
            .And.All.Contain("no ready task").And.All.Contain("the certificate has not been issued yet"));
        await SetNetworkingAsync(new NodeNetworking { ProxyError = "the proxy exited" });
        var outputs = await DiagnoseAsync();
        Assert.That(outputs[0], Does.Contain("on manager1: the proxy reports an error").And.Not.Contain("exited"));
        Assert.That(outputs[1], Does.Contain("on manager1: the proxy exited"));
    }

    [Test]
    public async Task Explain_and_doctor_show_the_error_of_the_CA()
    {
        await SucceedAsync(Create("shop", "--domain shop.test=80"));
        await AddTaskAsync("shop", 1, null);
        await Host.ApplyAsync(Change.Create(new DomainCertificate
        {
            Host = "shop.test", Source = CertificateSource.Acme,
            Failure = new() { Error = "connection refused", RetryAt = new(2040, 1, 2, 3, 4, 5, TimeSpan.Zero) },
        }));
        Assert.That(await DiagnoseAsync(), Has.All.Contain("could not be obtained: connection refused").And.All.Contain("2040-01-02 03:04:05Z"));
        Assert.That((await SucceedAsync("route ls")).Out, Does.Contain("certificate failed"));
    }

    [Test]
    public async Task Explain_and_doctor_warn_about_a_staging_certificate()
    {
        await SucceedAsync(Create("shop", "--domain shop.test=80"));
        await AddTaskAsync("shop", 1, null);
        await Host.ApplyAsync(Change.Create(new DomainCertificate
        {
            Host = "shop.test", Source = CertificateSource.Acme,
            Current = new() { Source = CertificateSource.Acme, Origin = AcmeSettings.LetsEncryptStaging, NotAfter = DateTimeOffset.MaxValue },
        }));
        Assert.That(await DiagnoseAsync(), Has.All.Contain("from the staging CA").And.All.Contain("--acme-directory production"));
    }

    [Test]
    public async Task Gateway_update_edits_normalized_ranges()
    {
        await SucceedAsync("gateway update --trusted-proxy-add 10.0.0.0/8,2001:DB8::1 --proxy-protocol-add 192.0.2.1");
        await SucceedAsync("gateway update --trusted-proxy-rm 2001:db8:0::1 --proxy-protocol-add 192.0.2.1/32");
        Assert.That((await SucceedAsync("gateway inspect -f {{.TrustedProxies}}{{.ProxyProtocolPeers}}")).Out, Is.EqualTo("[10.0.0.0/8][192.0.2.1/32]\n"));
        Assert.That(await RefusalAsync("gateway update --trusted-proxy-rm 10.0.0.1", ExitCode.NotFound), Does.Contain("10.0.0.1/32 is not in the list"));
        Assert.That(await RefusalAsync("gateway update --trusted-proxy-add 10.1", ExitCode.Usage), Does.Contain("expected an IP address"));
        TestUsers.Expect(400, await Host.PostAsync("/swarmnet/v1/gateway/update", """{"TrustedProxies":["cdn"]}"""));
        Assert.That((await Host.PostAsync("/swarmnet/v1/gateway/update", """{"TrustedProxies":[]}""")).Message, Is.EqualTo("update out of sequence"));
    }

    [Test]
    public async Task The_first_deployment_creates_the_secret_and_network_that_labels_need()
    {
        var folder = new StackFolder(Address, """
            services:
              web:
                image: app
                expose: [8080]
                deploy:
                  labels: { swarmnet.domain: shop.test, swarmnet.domain.basic-auth: users }
              api:
                image: app
                deploy:
                  labels: { swarmnet.http.port: "80", swarmnet.http.retries: "1" }
            secrets:
              users: { file: users }
            """) { Files = { ["users"] = Passwords } };
        var outcome = await folder.RunAsync(Deploy);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "URL: https://shop.test\n")));
        Assert.That((LabelOf("shop_web", "domain.basic-auth"), LabelOf("shop_web", "domain.port")), Is.EqualTo(("shop_users", "8080")));
        Assert.That((await folder.RunAsync(Deploy)).Error, Does.StartWith("The stack is up to date."));

        folder.Files["compose.yaml"] = folder.Files["compose.yaml"].Replace("auth: users", "auth: staff", StringComparison.Ordinal)
            + "\n  staff: { file: users }";
        Assert.That((await folder.RunAsync("diff --resolve-image never shop")).Out, Does.Contain("shop_users -> shop_staff").And.Not.Contain("warning"));
        Assert.That((await folder.RunAsync(Deploy)).ExitCode, Is.Zero);
        Assert.That(LabelOf("shop_web", "domain.basic-auth"), Is.EqualTo("shop_staff"));
    }

    [Test]
    public async Task One_deployment_moves_or_swaps_domains()
    {
        Assert.That((await DeployAsync("a.test", "b.test,c.test")).ExitCode, Is.Zero);
        Assert.That((await DeployAsync("a.test,c.test", "b.test")).ExitCode, Is.Zero);
        Assert.That((LabelOf("shop_one", "domain"), LabelOf("shop_two", "domain")), Is.EqualTo(("a.test,c.test", "b.test")));
        Assert.That((await DeployAsync("b.test", "a.test")).ExitCode, Is.Zero);
        Assert.That((LabelOf("shop_one", "domain"), LabelOf("shop_two", "domain")), Is.EqualTo(("b.test", "a.test")));

        Task<Tests.Support.CommandLine.CliOutcome> DeployAsync(string one, string two) => new StackFolder(Address, $$"""
            services:
              one: { image: app, deploy: { labels: { swarmnet.domain: "{{one}}" } } }
              two: { image: app, deploy: { labels: { swarmnet.domain: "{{two}}" } } }
            """).RunAsync(Deploy);
    }

    private static string Rows(string table) => string.Join('\n', table.TrimEnd().Split('\n')
        .Select(line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))));

    /// <returns>the output of explain and of doctor</returns>
    private async Task<string[]> DiagnoseAsync()
    {
        Host.Node.Facts = new HostDiagnostics { Disk = new DiskDiagnostics { Directory = "/data", Flush = TimeSpan.Zero }, Engine = new EngineDiagnostics() };
        return [(await SucceedAsync("explain service shop")).Out, (await RunAsync("doctor")).Out];
    }

    private async Task AddTaskAsync(string service, int slot, DetectedPorts? detected)
    {
        var task = await Host.AddTaskAsync(Host.State.ServiceNamed(service)!, slot, TaskState.Running, FakeNode.Id.Value);
        await Host.ApplyAsync(Change.Update(task with
        {
            Status = task.Status with { Detected = detected },
            Addresses = [new NetworkAddress { Network = Host.State.IngressNetwork!.Id, Address = $"10.0.1.{Host.State.Index}" }],
        }));
    }
}
