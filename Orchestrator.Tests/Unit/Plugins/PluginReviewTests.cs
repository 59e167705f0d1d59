using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Plugins;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Gateway;
using Orchestrator.Tests.Unit.Stacks;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.ScriptedPlugins;

namespace Orchestrator.Tests.Unit.Plugins;

/// <summary>The plugin "policy" refuses every spec that contains the word "forbidden".</summary>
internal sealed class PluginReviewTests : RouteFixture
{
    private const string Refused = "admission plugin policy refused service web: that word is not allowed";
    private const string Deploy = "deploy -d --resolve-image never shop";

    private ScriptedPlugins _plugins = null!;

    [SetUp]
    public void AddPlugins()
    {
        _plugins = new ScriptedPlugins
        {
            Respond = (_, request) => Ok(request["spec"]!.ToJsonString().Contains("forbidden", StringComparison.Ordinal)
                ? """{"allowed":false,"reason":"that word is not allowed"}"""
                : """{"allowed":true}"""),
        };
        Host.Context.Manager = Host.Context.Manager! with { Plugins = _plugins };
    }

    [Test]
    public async Task Every_command_that_changes_a_spec_is_refused_with_the_reason()
    {
        await SucceedAsync(Create("web", "-e A=forbidden"));
        await SucceedAsync(Update("web", "--env-add A=1"));
        await EnableAsync();
        foreach (var line in (string[])
        [
            Update("web", "--label-add forbidden=1"), Update("web", "--dry-run --env-add A=forbidden"),
            "service rollback -d web", "service rollback -d --to 1 web", "service abort -d web",
        ])
            Assert.That(await RefusalAsync(line), Does.Contain(Refused), line);
        await SucceedAsync("service rm web");
        foreach (var flags in (string[])["-e A=forbidden", "--dry-run -e A=forbidden", "--mode replicated-job -e A=forbidden"])
            Assert.That(await RefusalAsync(Create("web", flags)), Does.Contain(Refused), flags);
        var sidecar = Expect(403, await Host.PostAsync("/services/create", """
            {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app"},
             "Pod":{"Containers":[{"Name":"side","Kind":"sidecar","ContainerSpec":{"Image":"forbidden"}}]}}}
            """));
        Assert.That(((string?)sidecar.Json["code"], sidecar.Message), Is.EqualTo(("admission_refused", Refused)));
    }

    [Test]
    public async Task The_plugin_gets_names_and_the_old_spec_but_no_secret_data_or_credentials()
    {
        await EnableAsync();
        await CreateSecretAsync("db", "hunter2");
        await SucceedAsync("network create backend");
        await SucceedAsync(Create("web", "--secret db --network backend"));
        var auth = Convert.ToBase64String("""{"username":"ann","password":"hunter2"}"""u8);
        Host.Client.DefaultRequestHeaders.Add("X-Registry-Auth", auth);
        var stored = (await Host.GetAsync("/services/web")).Json;
        stored["Spec"]!["Mode"]!["Replicated"]!["Replicas"] = 2;
        Expect(200, await Host.PostAsync($"/services/web/update?version={stored["Version"]!["Index"]}", stored["Spec"]!.ToJsonString()));

        Assert.That(_plugins.Requests.Select(one => $"{one["kind"]} {one["operation"]} {one["namespace"]}/{one["name"]} by {one["user"]}"),
            Is.EqualTo((string[])["service create default/web by local administrator", "service update default/web by local administrator"]));
        var update = _plugins.Requests.Last();
        Assert.That(JsonNode.DeepEquals(update["oldSpec"], _plugins.Requests.First()["spec"]));
        Assert.That(update["spec"]!.ToJsonString(), Does.Contain("\"Target\":\"backend\"").And.Contain("\"SecretName\":\"db\"")
            .And.Not.Contain("SecretID").And.Not.Contain("hunter2").And.Not.Contain("aHVudGVyMg"));
        Assert.That(update.ToJsonString(), Does.Not.Contain(auth[..20]));
    }

    [Test]
    public async Task A_hanging_plugin_delays_no_restart_stop_rotation_or_removal_even_under_a_quota()
    {
        await SucceedAsync("namespace update --quota-tasks 10 default");
        await CreateSecretAsync("db", "one");
        await SucceedAsync(Create("web", "--secret db"));
        await EnableAsync();
        var verdict = new TaskCompletionSource<PluginResponse>();
        _plugins.Respond = (_, _) => verdict.Task;
        var creating = RunAsync(Create("other", "-e A=1"));
        await Eventually.True("the review has begun", () => !_plugins.Requests.IsEmpty);

        await SucceedAsync(Update("web", "--force"));
        Expect(201, await Host.PostAsync("/secrets/db/versions", SecretBody("db", "two")));
        await SucceedAsync("service scale -d web=0");
        await SucceedAsync("service rm web");

        verdict.SetResult(await Ok("""{"allowed":true,"warnings":["add a\nteam label"]}"""));
        Assert.That((await creating).Error, Does.Contain("Warning: admission plugin policy: add a team label"));
        Assert.That((_plugins.Requests.Count, Host.State.Services.Count), Is.EqualTo((1, 1)));
    }

    [Test]
    public async Task An_unavailable_plugin_fails_closed_unless_it_is_set_to_fail_open()
    {
        await EnableAsync();
        _plugins.Respond = new ScriptedPlugins().Respond;
        Assert.That(await RefusalAsync(Create("web", "-e A=1"), Orchestrator.Client.CommandLine.ExitCode.Unreachable),
            Does.Contain("admission plugin policy could not review it: it has crashed"));
        _plugins.Respond = (_, _) => Ok("""{"allowed":"yes"}""");
        Assert.That(await RefusalAsync(Create("web", "-e A=1"), Orchestrator.Client.CommandLine.ExitCode.Unreachable), Does.Contain("\"allowed\": true or false"));

        await Host.ApplyAsync(Change.Update(Host.State.PluginsFor(ExtensionPoints.Admission)[0] with { FailsOpen = true }));
        foreach (var line in (string[])
        [
            Create("web", "-e A=1"), Update("web", "--env-add A=2"), "service abort -d web",
            "service rollback -d --to 2 web", "service rollback -d web",
        ])
            Assert.That((await SucceedAsync(line)).Error,
                Does.Contain("Warning: service web was accepted without a review by admission plugin policy"), line);
    }

    [TestCase(false, 503), TestCase(true, 201)]
    public async Task Only_a_user_who_may_read_plugins_sees_the_output_of_a_crashed_one(bool failsOpen, int status)
    {
        await Host.ApplyAsync(Change.Create(Enabled("policy", ExtensionPoints.Admission) with { FailsOpen = failsOpen }));
        _plugins.Respond = new ScriptedPlugins().Respond;
        Assert.That(await CreateAsAsync("admin"), Does.Contain("its last output"));
        Assert.That(await CreateAsAsync("deployer"), Does.Contain("it is not running").And.Not.Contain("its last output"));

        async Task<string> CreateAsAsync(string role)
        {
            var user = await Host.CreateUserAsync($"the-{role}", role);
            var spec = $$"""{"Name":"{{role}}","TaskTemplate":{"ContainerSpec":{"Image":"app"} } }""";
            return Expect(status, await user.PostAsync("/services/create", spec)).Json.ToJsonString();
        }
    }

    [Test]
    public async Task Plugins_are_called_in_parallel_and_a_refusal_outweighs_a_failure()
    {
        await EnableAsync("audit");
        await EnableAsync();
        var (second, refuse) = (new TaskCompletionSource(), _plugins.Respond);
        _plugins.Respond = async (name, request) =>
        {
            if (name == "policy")
            {
                second.SetResult();
                return await refuse(name, request);
            }
            await second.Task;
            throw new PluginUnavailableException(name, "timed out");
        };
        Assert.That(await RefusalAsync(Create("web", "-e A=forbidden")), Does.Contain(Refused));
    }

    [Test]
    public async Task A_stack_is_reviewed_as_it_will_be_stored_before_anything_is_sent()
    {
        await EnableAsync();
        var before = Host.State.Index;
        foreach (var line in (string[])[Deploy, "deploy --dry-run --resolve-image never shop"])
            Assert.That((await Stack("forbidden").RunAsync(line)).Error,
                Does.Contain("nothing was sent").And.Contain("services.b: admission plugin policy refused service shop_b"));
        Assert.That(Host.State.Index, Is.EqualTo(before));

        foreach (var image in (string[])["app", "app:2"])
        {
            _plugins.Requests.Clear();
            await Stack(image).RunAsync("diff --resolve-image never shop");
            var outcome = await Stack(image).RunAsync(Deploy);
            Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
            var specs = _plugins.Requests.ToLookup(one => (bool)one["dryRun"]!, one => $"{one["spec"]} {one["oldSpec"]}");
            Assert.That(specs[true], Is.Not.Empty.And.EqualTo(specs[false]));
        }

        StackFolder Stack(string image) => new(Address, $$"""
            services:
              a: { image: app }
              b: { image: "{{image}}", networks: [inner], secrets: [key] }
            networks: { inner: {} }
            secrets: { key: { content: "{{image}}" } }
            """);
    }

    [Test]
    public async Task Manifests_for_a_new_namespace_are_reviewed_in_that_namespace()
    {
        await EnableAsync();
        var before = Host.State.Index;
        var outcome = await CliRun.RunAsync(
            context => context with
            {
                OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes("""
                    { apiVersion: v1, kind: Namespace, metadata: { name: blue } }
                    ---
                    apiVersion: apps/v1
                    kind: Deployment
                    metadata: { name: web, namespace: blue }
                    spec:
                      selector: { matchLabels: { app: web } }
                      template:
                        metadata: { labels: { app: web } }
                        spec: { containers: [{ name: web, image: forbidden }] }
                    """)),
            },
            ["-H", Address, "apply", "--resolve-image", "never", "-f", "-"]);
        Assert.That(outcome.Error, Does.Contain("nothing was sent").And.Contain("that word is not allowed"));
        Assert.That(((string?)_plugins.Requests.Single()["namespace"], Host.State.Index), Is.EqualTo(("blue", before)));
    }

    [Test]
    public async Task A_deploy_webhook_is_reviewed()
    {
        await SucceedAsync(Create("web", "--label swarmnet.pull=never"));
        var hook = Expect(201, await Host.PostAsync("/service-hooks/create?service=web", "")).Json;
        await EnableAsync();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore().AddAccessControl(new WebhookAuthenticator(Host.Context));
        await using var listener = builder.Build();
        ApiApplication.MapWebhooks(listener, Host.Context, NullLogger.Instance);
        await listener.StartAsync();

        Assert.That(Expect(403, await Host.PostAsync($"{listener.Urls.Single()}{hook["Path"]}?tag=forbidden", "")).Message, Is.EqualTo(Refused));
        Assert.That((string?)_plugins.Requests.Single()["user"], Is.EqualTo($"deploy webhook {hook["ID"]}"));
    }

    [Test]
    public async Task A_container_and_its_update_reach_the_engine_only_as_they_were_reviewed()
    {
        var (folder, sent) = (Directory.CreateTempSubdirectory("engine"), new List<string>());
        Host.Node.EngineSocket = Path.Combine(folder.FullName, "socket");
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.ListenUnixSocket(Host.Node.EngineSocket));
        await using var engine = builder.Build();
        engine.Run(async http =>
        {
            using var body = new StreamReader(http.Request.Body);
            if (http.Request.Method == "POST")
                sent.Add((await body.ReadToEndAsync()).Trim());
            http.Response.Headers["Api-Version"] = "1.45";
            await http.Response.WriteAsync("""{"Id":"c1","Name":"/box","HostConfig":{"Memory":7}}""");
        });
        await using var taskSocket = WebServer.Create(NullLoggerFactory.Instance, new ApiAuthenticator(Host.Context), kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, options => options.Use(RawConnection.Middleware(ApiSocketKind.Task, TimeProvider.System))));
        ApiApplication.Map(taskSocket, Host.Context, TimeProvider.System);
        try
        {
            await Task.WhenAll(engine.StartAsync(), taskSocket.StartAsync(), EnableAsync());
            var containers = $"{taskSocket.Urls.Single()}/containers";
            foreach (var path in (string[])["/containers", containers])
                Assert.That(Expect(403, await Host.PostAsync($"{path}/create?name=box", """{"Image":"forbidden"}""")).Message,
                    Does.StartWith("admission plugin policy refused container box: "));
            Expect(403, await Host.PostAsync($"{containers}/c1/update", """{"CpusetCpus":"forbidden"}"""));
            Assert.That(_plugins.Requests.Last()["oldSpec"]!.ToJsonString(), Is.EqualTo("""{"HostConfig":{"Memory":7}}"""));
            Expect(201, await Host.PostAsync($"{containers}/create", """{"image":"app","hostconfig":{"privileged":true}}"""));
            Expect(200, await Host.PostAsync($"{containers}/c1/update", """{"memory":8}"""));
            Assert.That(sent, Is.EqualTo((string[])["""{"Image":"app","HostConfig":{"Privileged":true}}""", """{"Memory":8}"""]));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private Task EnableAsync(string name = "policy") => Host.ApplyAsync(Change.Create(Enabled(name, ExtensionPoints.Admission)));
}

public sealed class ReviewFormatTests
{
    private static readonly PluginRedaction Redaction = new(
        new PluginManifest { Name = "policy" },
        new PluginRecord { Name = "policy", Settings = StringMap.Empty.Add("token", "hunter2"), SecretSettings = ["token"] });

    [TestCase("""{"HostConfig":{},"hostConfig":{}}""", "given twice")]
    [TestCase("""{"Privileged":true}""", "belongs in HostConfig")]
    [TestCase("""{"HostConfig":{"Bind\u017f":[]}}""", "not ASCII")]
    public void An_ambiguous_container_is_refused(string body, string message) => Assert.That(
        () => ContainerFieldNames.Normalize(JsonNode.Parse(body)!.AsObject(), isCreation: true),
        Throws.TypeOf<ApiException>().With.Message.Contains(message));

    [Test]
    public void Keys_that_are_data_and_unknown_fields_keep_their_spelling()
    {
        const string body = """{"Memory":0,"Labels":{"name":"a","Name":"b"},"HostConfig":{"newField":1,"PortBindings":{"80/tcp":[{"hostport":"1"}]}}}""";
        Assert.That(ContainerFieldNames.Normalize(JsonNode.Parse(body)!.AsObject(), isCreation: true).ToJsonString(),
            Is.EqualTo(body.Replace("hostport", "HostPort", StringComparison.Ordinal)));
    }

    [TestCase(""), TestCase("true"), TestCase("{}"), TestCase("""{"allowed":1}"""), TestCase("""{"allowed":false,"allowed":true}""")]
    public void A_response_without_one_Boolean_is_no_verdict(string body) =>
        Assert.That(PluginVerdict.Parse(Encoding.UTF8.GetBytes(body), Redaction), Is.Null);

    [TestCase("\"a\\u001b[2Jb\"", "a [2Jb"), TestCase("\"bad hunter2\"", "(output withheld: it could reveal a short secret)"), TestCase("7", ""), TestCase("\"\\ud800\"", "")]
    public void A_refusal_stands_whatever_its_reason_is(string reason, string shown)
    {
        var verdict = PluginVerdict.Parse(Encoding.UTF8.GetBytes($$"""{"allowed":false,"reason":{{reason}}}"""), Redaction)!;
        Assert.That((verdict.IsAllowed, verdict.Reason), Is.EqualTo((false, shown)));
    }

    [Test]
    public void No_damaged_refusal_is_accepted_or_throws()
    {
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            var body = """{"allowed":false,"reason":"no","warnings":["a",1]}"""u8.ToArray();
            body[random.Next(body.Length)] = (byte)random.Next(256);
            Assert.That(PluginVerdict.Parse(body, Redaction)?.IsAllowed, Is.Not.True);
        }
    }
}
