using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;
using Orchestrator.Manager.Plugins;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Plugins;

/// <summary>Supervision of real processes.</summary>
public sealed class PluginHostTests
{
    private const string Token = "s3cret-t0ken";

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(30);

    private static readonly PluginRecord Demo = new()
    {
        Name = "demo", Enabled = true, Points = ExtensionPoints.Admission, Meta = new() { Version = 1 },
        Settings = StringMap.Empty.Add("token", Token), Timeout = Eventually.Patience,
    };

    private PluginFolder _folder = null!;
    private PluginLog _log = null!;

    [SetUp]
    public void CreateFolder() => (_folder, _log) = (new PluginFolder(), new PluginLog());

    [TearDown]
    public void DeleteFolder() => _folder.Dispose();

    [Test]
    public async Task A_plugin_gets_its_settings_in_the_first_request_and_a_call_waits_for_new_settings()
    {
        _folder.Install("demo");
        await using var host = Start(options => options with { SocketDirectory = Path.Combine(_folder.Root, new string('d', 150)) });
        var first = await CallAsync(host, "/who");
        Assert.That(first["start"]!.ToJsonString(), Is.EqualTo(
            $$$"""{"protocol":1,"name":"demo","hostname":"host1","settings":{"mode":"normal","token":"{{{Token}}}"}}"""));
        Assert.That(first["environment"]!.AsObject().Select(pair => pair.Key), Is.SubsetOf(
            "PATH LANG PYTHONUNBUFFERED SWARMNET_PLUGIN_SOCKET PWD SHLVL _".Split(' ')));

        var next = Demo with { Meta = new() { Version = 2 }, Settings = StringMap.Empty.Add("mode", "other") };
        var waiting = CallAsync(host, "/who", next);
        host.Assign([next]);
        Assert.That((string?)(await waiting)["start"]!["settings"]!["mode"], Is.EqualTo("other"));
        Assert.That(Programs.Runs((int)first["pid"]!), Is.False);
        Assert.That(string.Join('\n', _log.Lines), Does.Contain("'token': '***'").And.Not.Contain(Token));
    }

    [Test]
    public async Task Responses_are_bounded_and_errors_hide_secrets()
    {
        _folder.Install("demo");
        await using var host = Start();
        var refusal = await host.CallAsync(Demo, Call("/status", """{"status":403}"""), CancellationToken.None);
        Assert.That((refusal.Status, refusal.Error), Is.EqualTo((403, "token ***")));
        Assert.That(await FailAsync(host, Call("/status", """{"status":503}""")), Is.EqualTo("token ***"));
        Assert.That(await FailAsync(host, Call("/garbage")), Is.EqualTo("the response is not valid HTTP"));
        Assert.That(await FailAsync(host, Call("/who") with { MaxResponseBytes = 10 }), Is.EqualTo("the response is larger than 10 bytes"));
        Assert.That(host.ClusterPlugins[0].Error, Does.StartWith("the last call (/who) failed"));

        // More than the plugin's backlog, and more than the limit of connections.
        await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => CallAsync(host, "/who")));
        Assert.That(host.ClusterPlugins[0], Has.Property("Error").Empty.And.Property("Restarts").Zero);
    }

    [Test]
    public async Task A_crash_ends_the_whole_group_and_the_plugin_is_restarted()
    {
        _folder.Install("demo");
        await using var host = Start();
        var child = (int)(await CallAsync(host, "/child"))["pid"]!;
        await FailAsync(host, Call("/crash"));
        var report = await UntilAsync(host, report => report is { Phase: PluginPhase.Running, Restarts: 1 });
        Assert.That(report.Error, Is.EqualTo("restarted because it exited with code 3: out of cheese"));
        await Eventually.True("the end of the child", () => !Programs.Runs(child));
    }

    [Test]
    public async Task The_public_reason_for_a_crashed_plugin_does_not_quote_its_output()
    {
        _folder.Install("demo");
        await using var host = Start(options => options with { Restarts = new(TimeSpan.FromHours(1), TimeSpan.FromHours(1)) });
        await FailAsync(host, Call("/crash"));
        await UntilAsync(host, report => report.Phase == PluginPhase.Failed);
        var failure = (await Assert.ThrowsAsync<PluginUnavailableException>(() => CallAsync(host, "/who")))!;
        Assert.That(failure.Reason, Is.EqualTo("it exited with code 3: out of cheese"));
        Assert.That(failure.PublicReason, Does.Contain("swarmnet plugin inspect demo").And.Not.Contain("cheese"));
    }

    [Test]
    public async Task A_plugin_that_fails_its_probes_is_restarted()
    {
        _folder.Install("demo");
        await using var host = Start(options => options with { ProbeTimeout = Moment });
        await CallAsync(host, "/freeze");
        var report = await UntilAsync(host, report => report.Restarts > 0);
        Assert.That(report.Error, Does.Contain("health probe"));
    }

    [Test]
    public async Task A_plugin_whose_calls_hang_is_restarted_although_its_probes_pass()
    {
        _folder.Install("demo");
        await using var host = Start();
        await CallAsync(host, "/who");
        for (var call = 0; call < PluginSession.MaxFailures; call++)
            Assert.That(await FailAsync(host, Call("/hang") with { Timeout = Moment }), Is.EqualTo("no response within 30ms"));
        var report = await UntilAsync(host, report => report is { Phase: PluginPhase.Running, Restarts: 1 });
        Assert.That(report.Error, Does.Contain("3 consecutive calls time out"));
    }

    [Test]
    public async Task The_delay_between_restarts_doubles_up_to_its_cap()
    {
        _folder.Install("demo", program: "#!/bin/sh\nexit 0\n");
        await using var host = Start(options => options with { Restarts = new(Moment / 3, Moment, Jitter: 0) });
        await UntilAsync(host, report => report.Restarts >= 4);
        Assert.That(
            _log.Lines.Take(4),
            Is.EqualTo("0.01 0.02 0.03 0.03".Split(' ').Select(delay => $"plugin demo failed, and restarts in {delay} s: it exited with code 0")));
    }

    [Test]
    public async Task A_plugin_that_never_listens_and_ignores_SIGTERM_is_killed_and_calls_fail_at_once()
    {
        var folder = _folder.Install("demo", program: "#!/bin/sh\ntrap '' TERM\nexec sleep 600 \"0.$$\"\n");
        await using var host = Start(options => options with
        {
            StartTimeout = Moment * 3, StopGrace = Moment, Restarts = new Backoff(TimeSpan.FromHours(1), TimeSpan.FromHours(1)),
        });
        Assert.That(await FailAsync(host, Call("/who")), Is.EqualTo("it did not start: no response within 90ms"));
        await Eventually.True("the end of the process", () => !Programs.With("sleep 600 0.").Any(
            pid => Directory.Exists($"/proc/{pid}/cwd") && new FileInfo($"/proc/{pid}/cwd").LinkTarget == folder));
    }

    [Test]
    public async Task Files_may_be_installed_replaced_and_broken_while_the_daemon_runs()
    {
        await using var host = Start();
        Assert.That(await FailAsync(host, Call("/who")), Does.EndWith("demo/plugin.json does not exist"));
        _folder.Install("demo");
        await UntilAsync(host, report => report.Phase == PluginPhase.Running);
        var pid = (int)(await CallAsync(host, "/who"))["pid"]!;

        _folder.Install("demo", "{");
        await UntilAsync(host, report => report.Error.Contains("not valid JSON", StringComparison.Ordinal));
        Assert.That((int)(await CallAsync(host, "/who"))["pid"]!, Is.EqualTo(pid));

        _folder.Install("demo", PluginFolder.Manifest("demo", version: "2.0"));
        var report = await UntilAsync(host, report => report is { Phase: PluginPhase.Running, Manifest.Version: "2.0" });
        Assert.That((report.Restarts, report.Error), Is.EqualTo((0, "")));

        pid = (int)(await CallAsync(host, "/who"))["pid"]!;
        host.Assign([]);
        await Eventually.True("the end of the process and its socket",
            () => !Programs.Runs(pid) && Directory.GetFiles(Path.Combine(_folder.Root, ".sockets")).Length == 0);
    }

    [Test]
    public async Task The_plugin_in_the_manual_runs_from_local_settings()
    {
        if (!File.Exists("/usr/bin/python3"))
            Assert.Ignore("needs python3");
        var manual = await File.ReadAllTextAsync(Path.Combine(Programs.RepositoryRoot, "docs/reference/plugins.md"));
        _folder.Install("hello", Block("json"), Block("python"), "plugin.py");
        await using var host = Start();
        host.Assign([]);
        Assert.That(() => host.StartLocal("hello", ExtensionPoints.Discovery, StringMap.Empty),
            Throws.TypeOf<PluginUnavailableException>().With.Message.Contains("lacks the extension point discovery"));
        Assert.That(() => host.StartLocal("hello", ExtensionPoints.Events, StringMap.Empty.Add("greting", "hi")),
            Throws.TypeOf<PluginUnavailableException>().With.Message.Contains("unknown setting \"greting\": use greeting"));
        await using (var plugin = host.StartLocal("hello", ExtensionPoints.Events, StringMap.Empty.Add("greeting", "hi")))
        {
            var call = Call("/v1/sink/event", """{"type":"task.failed"}""") with { Timeout = Eventually.Patience };
            Assert.That((await plugin.CallAsync(call, CancellationToken.None)).Status, Is.EqualTo(200));
        }
        Assert.That(_log.Lines, Does.Contain("plugin hello: hi task.failed"));
        Assert.That(host.Local, Is.Empty);

        string Block(string language) => Regex.Match(manual, $"```{language}\n(.*?)```", RegexOptions.Singleline).Groups[1].Value;
    }

    [Test]
    public async Task Output_is_limited_and_hides_long_and_multi_line_secrets()
    {
        var key = string.Concat(Enumerable.Range(1000, 3000));
        var record = Demo with
        {
            Settings = StringMap.Empty.Add("key", key).Add("pem", "first-line\r\nsecond-line-2"), SecretSettings = ["key", "pem"],
        };
        using var text = new StringReader(
            $"a {key}\nsecond-line-2\u001b!\r\n{new string('x', 3000)}\n{string.Concat(Enumerable.Repeat("more\n", 300))}last");
        var copying = new PluginOutput("demo", new StoppedClock(), _log)
            .CopyAsync(text, new PluginRedaction(new PluginManifest { Name = "demo" }, record), CancellationToken.None);
        Assert.That(await copying, Is.EqualTo("last"));
        string[] lines = [.. _log.Lines];
        Assert.That(lines[0], Does.Match(@"^plugin demo: a \*+…$"));
        Assert.That(lines[1], Is.EqualTo("plugin demo: *** !"));
        Assert.That(lines[2], Is.EqualTo($"plugin demo: {new string('x', PluginOutput.MaxLineLength)}…"));
        Assert.That(lines[PluginOutput.BurstLines..].Single(), Does.EndWith("dropped 104 lines"));
    }

    [Test]
    public async Task A_manager_runs_no_plugin_before_its_state_is_confirmed_and_workers_get_only_theirs()
    {
        var store = new StateStore();
        var (asked, confirmed) = (new TaskCompletionSource(), new TaskCompletionSource());
        var proposer = new StoreProposer(store)
        {
            Barrier = ct =>
            {
                asked.TrySetResult();
                return confirmed.Task.WaitAsync(ct);
            },
        };
        await proposer.ProposeAsync(
            Transaction.Of(Change.Create(Demo), Change.Create(Demo with { Name = "sink", Points = ExtensionPoints.Logs })), CancellationToken.None);
        var session = new SessionPlugins();
        var set = session.Next(store.Current)!;
        Assert.That(session.Next(store.Current), Is.Null);
        Assert.That(new SessionPlugins().Next(StateSnapshot.Empty), Is.Not.Null);

        await using var host = Start();
        host.Assign(set.Plugins);
        using var stop = new CancellationTokenSource();
        var following = new PluginReconciler(host, store, proposer, TimeProvider.System).RunAsync(stop.Token);
        await asked.Task.WaitAsync(Eventually.Patience);
        Assert.That(Names(), Is.EqualTo("sink"));
        confirmed.SetResult();
        await Eventually.True("the manager's plugins", () => Names() == "demo sink");
        await stop.CancelAsync();
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(Names(), Is.EqualTo("sink"), "after a demotion");

        string Names() => string.Join(' ', host.ClusterPlugins.Select(report => report.Name));
    }

    private PluginHost Start(Func<PluginHostOptions, PluginHostOptions>? change = null)
    {
        var options = new PluginHostOptions(_folder.Root, Path.Combine(_folder.Root, ".sockets"), "host1")
        {
            ProbeInterval = Moment, ProbeTimeout = Eventually.Patience, StartTimeout = Eventually.Patience, Restarts = new(Moment, Moment),
        };
        var host = new PluginHost(change?.Invoke(options) ?? options, TimeProvider.System, _log);
        host.Assign([Demo]);
        return host;
    }

    private static PluginCall Call(string route, string body = "{}") => new(route, Encoding.UTF8.GetBytes(body));

    private static async Task<JsonNode> CallAsync(PluginHost host, string route, PluginRecord? record = null) =>
        JsonNode.Parse((await host.CallAsync(record ?? Demo, Call(route), CancellationToken.None)).Body.Span)!;

    private static async Task<string> FailAsync(PluginHost host, PluginCall call)
    {
        try
        {
            throw new AssertionException($"status {(await host.CallAsync(Demo, call, CancellationToken.None)).Status}");
        }
        catch (PluginUnavailableException e)
        {
            return e.Reason;
        }
    }

    private static Task<PluginReport> UntilAsync(PluginHost host, Func<PluginReport, bool> expected) =>
        Eventually.Get("a state of the plugin", () => Task.FromResult(host.ClusterPlugins[0]), expected);

    /// <summary>Its timers fire, but no time passes.</summary>
    private sealed class StoppedClock : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }

    private sealed class PluginLog : ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception) + exception);
    }
}
