using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Api.Plugins;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Plugins;

/// <summary>Plugins through the CLI and a real API. The reports of other nodes are scripted.</summary>
public sealed class PluginCommandTests
{
    private const string Program = "#!/bin/sh\n";

    private ApiHost _host = null!;
    private PluginFolder _folder = null!;

    private PluginRecord? Demo => _host.State.All(StoredKinds.Plugins).GetValueOrDefault("demo");

    [SetUp]
    public async Task StartAsync()
    {
        (_host, _folder) = (await ApiHost.StartManagerAsync(), new PluginFolder());
        _host.Context.Plugins = new PluginHost(new(_folder.Root, _folder.Root, "manager1"), TimeProvider.System, NullLogger.Instance);
        _folder.Install("demo", PluginFolder.Manifest("demo").Replace("true", "true, \"required\": true", StringComparison.Ordinal), Program);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _folder.Dispose();
    }

    [Test]
    public async Task Settings_are_kept_and_backed_up_and_a_secret_is_never_shown()
    {
        var file = Path.Combine(_folder.Root, "token");
        await File.WriteAllTextAsync(file, "\ufeffs3cret\r\n");
        await SucceedAsync($"plugin set demo mode=a=b --from-file token={file} --call-timeout 2s --on-failure allow");
        await SucceedAsync("plugin enable -d demo");
        var saved = SerializedBackup.Of(_host.State, default).Restore().PluginsFor(ExtensionPoints.Admission).Single();
        Assert.That((saved.Settings["token"], saved.Timeout.TotalSeconds, saved.FailsOpen), Is.EqualTo(("s3cret", 2.0, true)));
        Assert.That(await SucceedAsync("plugin inspect --pretty demo"), Does.Match(@"mode +a=b").And.Match(@"token +\(secret\)"));

        // Neither a manifest that no longer calls it secret, nor a missing one, reveals it.
        _folder.Install("demo", PluginFolder.Manifest("demo").Replace("true", "false", StringComparison.Ordinal), Program);
        await SucceedAsync("plugin set -d demo mode=c");
        Assert.That(await SucceedAsync("plugin inspect demo"), Does.Not.Contain("s3cret"));
        Directory.Delete(Path.Combine(_folder.Root, "demo"), recursive: true);
        Assert.That((await _host.GetAsync("/swarmnet/v1/plugins")).Body, Does.Contain("missing").And.Not.Contain("s3cret"));

        await SucceedAsync("plugin disable demo");
        Assert.That(Demo!.Settings, Has.Count.EqualTo(2));
        await SucceedAsync("plugin set demo --unset mode --unset token --call-timeout 5s --on-failure refuse");
        Assert.That(Demo, Is.Null);
        Assert.That(
            string.Join(' ', _host.State.Events.After(EventCursor.Start).Where(one => one.Type == "plugin").Select(one => one.Action)),
            Is.EqualTo("update enable update disable update"));
    }

    [Test]
    public async Task An_invalid_request_changes_nothing_and_quotes_no_value()
    {
        _folder.Install("finder", PluginFolder.Manifest("finder", "discovery"), Program);
        _folder.Install("broken", "{}", Program);
        (string Line, string Error)[] cases =
        [
            ("enable demo", "required setting \"token\" is not set"),
            ("enable demo token=", "required setting \"token\" is not set"),
            ("enable demo tokne=s3cret", "unknown setting \"tokne\": use mode, token"),
            ("enable demo s3cret", "must be KEY=VALUE"),
            ("set demo token=s3cret token=b", "given twice"),
            ("set demo token=s3cret --unset token", "both set and unset"),
            ("set demo --unset other", "has no setting \"other\""),
            ("set demo --from-file token=/nonexistent", "cannot read setting \"token\""),
            ("set demo --call-timeout 1h", "from 100ms to 20s"),
            ($"set demo mode={new string('x', 70_000)}", "64 KiB"),
            ("set demo", "nothing to change"),
            ("set finder --on-failure allow", "only to admission plugins"),
            ("enable finder", "is a discovery plugin"),
            ("enable broken --force", "broken/plugin.json: protocol"),
            ("enable absent --force", "not installed on this manager"),
            ("enable Demo", "not a valid plugin name"),
            ("disable dmeo", "Did you mean demo?"),
            ("inspect dmeo", "Did you mean demo?"),
        ];
        foreach (var (line, error) in cases)
            Assert.That((await RunAsync($"plugin {line}")).Error, Does.Contain(error).And.Not.Contain("s3cret"));
        foreach (var body in (string[])["""{"Settings":{"mode":null}}""", """{"Unset":[null]}""", """{"OnFailure":"x"}"""])
            TestUsers.Expect(400, await _host.PostAsync("/swarmnet/v1/plugins/demo/set", body));
        Assert.That(_host.State.All(StoredKinds.Plugins), Is.Empty);
    }

    [Test]
    public async Task Enabling_checks_the_nodes_that_need_the_plugin_and_doctor_reports_them()
    {
        _folder.Install("sink", PluginFolder.Manifest("sink", "logs"), Program);
        var sink = _host.Context.Plugins!.Inspect("sink")[0];
        var nodes = new ScriptedNodes((node, _, stream) => node.Value switch
        {
            "has" => ScriptedNodes.SendAsync(stream, sink with
            {
                Manifest = sink.Manifest! with { Version = "0.9" }, Phase = PluginPhase.Failed, Error = "it exited", RecordVersion = ulong.MaxValue,
            }),
            "lacks" => ScriptedNodes.SendAsync<PluginReport>(stream),
            _ => throw new NodeStreamException(DialBackOutcome.Sent),
        });
        _host.Context.Manager = _host.Context.Manager! with { Streams = nodes };
        foreach (var node in "has lacks mute".Split(' ').Select(name => ApiHost.SampleNode(name, name)))
            await _host.ApplyAsync(Change.Create(node));

        await SucceedAsync("plugin enable -d demo token=a");
        Assert.That(nodes.Opened, Is.Empty, "workers do not need an admission plugin");
        Assert.That((await RunAsync("plugin enable sink")).Error,
            Does.Contain("cannot run on 1 node (lacks: it is not in the node's plugin directory"));
        var forced = await RunAsync("plugin enable --force sink");
        Assert.That(forced.Error, Does.Contain("could not be checked on 1 node (mute").And.Contain("not running on has: it exited"));
        Assert.That(forced.ExitCode, Is.EqualTo(1));
        Assert.That(await SucceedAsync("plugin ls --format {{.Name}}:{{.Status}}"),
            Is.EqualTo("demo:1 starting\nsink:1 starting, 1 failed, 1 missing, 1 unknown\n"));

        var findings = await PluginDiagnosis.RunAsync(_host.Context, _host.Context.Manager, CancellationToken.None);
        Assert.That(string.Join('\n', findings.Select(finding => $"{finding.Severity} {finding.Summary.Split(':')[0]}")), Is.EqualTo("""
            Warn plugin demo on node manager1 is starting
            Error plugin sink on node has is failing
            Error plugin sink on node lacks cannot run
            Warn plugin sink on node manager1 is starting
            Warn plugin sink on node mute cannot be checked
            Warn plugin sink is installed in different versions
            """));
    }

    [Test]
    public async Task A_running_plugin_is_not_restarted_into_unusable_files_and_its_policy_can_always_be_changed()
    {
        var folder = _folder.Install("demo");
        await SucceedAsync("plugin enable -d demo token=a");
        await using var plugins = _host.Context.Plugins!;
        plugins.Assign([Demo!]);
        await Eventually.True("the start", () => plugins.ClusterPlugins[0].Phase == PluginPhase.Running);
        var helper = Path.Combine(folder, "helper");
        await File.WriteAllTextAsync(helper, "");
        File.SetUnixFileMode(helper, PluginFolder.Private | UnixFileMode.GroupWrite);

        var version = Demo!.Meta.Version;
        foreach (var line in (string[])["enable -d demo", "set -d demo mode=b", "set -d demo --call-timeout 2s --on-failure allow"])
            Assert.That((await RunAsync($"plugin {line}")).Error, Does.Contain("helper is writable by its group"), line);
        Assert.That(Demo!.Meta.Version, Is.EqualTo(version));
        Assert.That((await DiagnoseAsync()).Single(), Does.Contain("could not be started again"));

        // The host is not given the new record, so a wait for the start would fail.
        await SucceedAsync("plugin set demo --on-failure allow");
        await SucceedAsync("plugin enable -d --force demo");
    }

    [Test]
    public async Task Doctor_reports_a_disabled_provider_whose_secret_is_in_use()
    {
        _folder.Install("store", PluginFolder.Manifest("store", "secrets"), Program);
        await SucceedAsync("plugin enable -d store");
        await SucceedAsync("secret create --driver store db");
        await SucceedAsync("plugin disable store");
        Assert.That(await DiagnoseAsync(), Is.Empty);
        await SucceedAsync("service create -d --no-resolve-image --name web --secret db app");
        Assert.That((await DiagnoseAsync()).Single(), Does.StartWith("plugin store is not enabled as a secret provider"));
    }

    [Test]
    public async Task Only_administrators_see_or_change_plugins()
    {
        var (operatorUser, admin) = (await _host.CreateUserAsync("op", "operator"), await _host.CreateUserAsync("boss", "admin"));
        TestUsers.Expect(403, await operatorUser.GetAsync("/swarmnet/v1/plugins"));
        TestUsers.Expect(403, await operatorUser.PostAsync("/swarmnet/v1/plugins/demo/disable", ""));
        TestUsers.Expect(200, await admin.PostAsync("/swarmnet/v1/plugins/demo/enable", """{"Settings":{"token":"a"}}"""));
    }

    private async Task<IEnumerable<string>> DiagnoseAsync() =>
        (await PluginDiagnosis.RunAsync(_host.Context, _host.Context.Manager, CancellationToken.None)).Select(finding => finding.Summary);

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. line.Split(' ')]);

    private async Task<string> SucceedAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out;
    }
}
