using System.CommandLine;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Plugins;

/// <summary><c>plugin enable</c> and <c>plugin set</c>. No message quotes the value of a setting.</summary>
internal static class PluginUpdateCommands
{
    private static readonly ArgumentSyntax Usage = ArgumentSyntax.AtLeast(1, "PLUGIN [KEY=VALUE...]");
    private const int MaxFileBytes = 128 * 1024;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan FirstInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Limits the polling rate, because each poll queries every node.</summary>
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(2);

    public static CliCommand BuildEnable() => new(
        "plugin enable", "Start a plugin on the nodes that need it. A plugin that is enabled already is restarted.",
        (cli, ct) => RunAsync(cli, enables: true, ct))
    {
        Examples = ["swarmnet plugin enable policy", "swarmnet plugin enable store url=https://store.example.com"],
        Usage = Usage, Completes = PluginClient.Kind,
        Flags = [.. SharedFlags(), Flag.Switch("--force", "Enable the plugin even if some nodes cannot run it", "-f")],
    };

    public static CliCommand BuildSet() => new(
        "plugin set", "Change the settings of a plugin. An enabled plugin is restarted.",
        (cli, ct) => RunAsync(cli, enables: false, ct))
    {
        Examples = ["swarmnet plugin set policy label=team", "swarmnet plugin set store --from-file token=token.txt"],
        Usage = Usage, Completes = PluginClient.Kind,
        Flags = SharedFlags(),
    };

    private static Option[] SharedFlags() =>
    [
        Flag.List("--from-file", "Read a setting from a file, or from standard input with KEY=-", "key=path"),
        Flag.List("--unset", "Remove a setting, so that its default applies", "key"),
        Flag.Text("--call-timeout", "Time limit of each call to the plugin, 100ms to 20s (initially 5s)", "duration"),
        Flag.Text(
            "--on-failure", "Changes while an admission plugin is unavailable: refuse (initially) or allow", "policy"),
        Flag.Switch("--detach", "Exit without waiting for the plugin to run", "-d"),
    ];

    private static async Task RunAsync(Invocation cli, bool enables, CancellationToken ct)
    {
        var name = cli.Arguments[0];
        var update = new PluginUpdateDto
        {
            Timeout = cli.Parse("--call-timeout", DurationSyntax.ParseWithDays),
            OnFailure = cli.Choice("--on-failure", "refuse", "allow"),
            Unset = cli.List("--unset"),
            Force = enables && cli.IsOn("--force"),
            Settings = await ReadSettingsAsync(cli, ct),
        };
        // Do not wait after a change of only the failure policy: it applies even while the plugin is not running.
        var waits = enables || update is not { Settings.Count: 0, Unset.Count: 0, Timeout: null };
        if (!waits && update.OnFailure is null)
            throw CliException.Usage("nothing to change", null, "Give KEY=VALUE or a flag: swarmnet plugin set --help");
        foreach (var warning in (await cli.Api.UpdatePluginAsync(name, update, enables, ct)).Warnings)
            cli.Error.WriteLine($"Warning: {warning}");
        if (waits && !cli.IsOn("--detach"))
            await AwaitStartAsync(cli, name, ct);
        cli.Out.WriteLine(name);
    }

    private static async Task AwaitStartAsync(Invocation cli, string name, CancellationToken ct)
    {
        var poller = new Poller(cli.Context.Clock, FirstInterval, cli.Error.WriteLine) { MaxInterval = MaxInterval };
        await poller.UntilAsync(async () => await FindAsync(cli, name, ct) is not { Enabled: true } plugin
            || HasStarted(cli, name, plugin, isOverdue: poller.ObservedTime > StartTimeout), ct);
    }

    /// <exception cref="CliException">the plugin has failed on a node that needs it, or starts too slowly</exception>
    private static bool HasStarted(Invocation cli, string name, ClusterPluginDto plugin, bool isOverdue)
    {
        var nodes = plugin.Nodes.Where(node => node.Needed).ToList();
        if (nodes.Find(node => node is { State: "failed" } or { State: "starting", Error.Length: > 0 }) is { } failed)
            throw NotRunning(failed, failed.Error);
        if (nodes.Find(node => node.State == "starting") is { } starting)
            return isOverdue ? throw NotRunning(starting, "it is still starting") : false;
        if (nodes.Exists(node => node.State != "running"))
            cli.Error.WriteLine($"Warning: some nodes do not run the plugin: swarmnet plugin inspect --pretty {name}");
        return true;

        CliException NotRunning(PluginNodeDto host, string reason) => new(
            ExitCode.Failed, $"plugin {name} is not running on {host.Hostname}: {reason}", null,
            $"It stays enabled and is restarted. To stop it: swarmnet plugin disable {name}");
    }

    /// <returns>null if its last setting was removed, and no node has its files</returns>
    private static async Task<ClusterPluginDto?> FindAsync(Invocation cli, string name, CancellationToken ct) =>
        (await OptionalCall.TryAsync(() => cli.Api.InspectPluginAsync(name, ct), e => e.Status == 404))?.Read();

    private static async Task<Dictionary<string, string>> ReadSettingsAsync(Invocation cli, CancellationToken ct)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var text in cli.Arguments.Skip(1))
        {
            var (key, value) = Split(text, "each argument after the plugin must be KEY=VALUE");
            Add(key, value);
        }
        var files = cli.List("--from-file").Select(text => Split(text, "--from-file must be KEY=PATH")).ToArray();
        if (files.Count(file => file.Value == "-") > 1)
            throw CliException.Usage("only one setting can be read from standard input");
        foreach (var (key, path) in files)
            Add(key, await ReadFileAsync(cli, key, path, ct));
        return settings;

        void Add(string key, string value)
        {
            if (!settings.TryAdd(key, value))
                throw CliException.Usage($"setting \"{key}\" is given twice");
        }
    }

    private static (string Key, string Value) Split(string text, string error) =>
        text.Split('=', 2) is [{ Length: > 0 } key, var value] ? (key, value) : throw CliException.Usage(error);

    /// <summary>Without the line ending that editors and <c>echo</c> add.</summary>
    private static async Task<string> ReadFileAsync(Invocation cli, string key, string path, CancellationToken ct)
    {
        try
        {
            await using var input = path == "-" ? cli.Context.OpenInput() : cli.Context.OpenFile(path);
            var bytes = new byte[MaxFileBytes + 1];
            var length = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, ct);
            return length <= MaxFileBytes
                ? TextFile.Decode(bytes.AsSpan(0, length)).TrimEnd('\r', '\n')
                : throw new IOException("the file is too large for a setting");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException
            or ArgumentException)
        {
            throw CliException.Usage($"cannot read setting \"{key}\": {e.Message}", $"in --from-file {key}={path}");
        }
    }
}
