using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Plugins;

internal static class PluginCommands
{
    public static CliCommand BuildList() => new(
        "plugin ls", "List the plugins that are installed on any node or configured in the cluster.", ListAsync)
    {
        Examples = ["swarmnet plugin ls", "swarmnet plugin ls --engine"],
        Flags = [EnginePluginList.CreateFlag(), Flag.Format(), Flag.Quiet("Only print names")],
    };

    public static CliCommand BuildInspect() => new(
        "plugin inspect", "Show the settings of plugins and their state on each node.", (cli, ct) =>
            InspectRun.ShowAsync(
                cli, name => NameSearch.WithHintAsync(cli, PluginClient.Kind, name, cli.Api.InspectPluginAsync, ct),
                plugin => WritePretty(cli, plugin)))
    {
        Examples = ["swarmnet plugin inspect --pretty policy"],
        Names = PluginClient.Kind,
        Flags = InspectRun.Flags("{{.Version}}"),
    };

    public static CliCommand BuildDisable() => new(
        "plugin disable", "Stop plugins on all nodes. Their settings are kept.", (cli, ct) =>
            BatchRun.EchoEachAsync(
                cli, name => NameSearch.WithHintAsync(cli, PluginClient.Kind, name, cli.Api.DisablePluginAsync, ct)))
    {
        Examples = ["swarmnet plugin disable policy"], Names = PluginClient.Kind,
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.IsOn(EnginePluginList.FlagName))
        {
            await EnginePluginList.RunAsync(cli, ct);
            return;
        }
        var view = new ListView<ClusterPluginDto>(
            [
                new("Name", "NAME", plugin => plugin.Name),
                new("Version", "VERSION", plugin => plugin.Version),
                new("ExtensionPoints", "EXTENSION POINTS", plugin => string.Join(", ", plugin.ExtensionPoints)),
                new("Enabled", "ENABLED", plugin => plugin.Enabled ? "true" : "false"),
                new("Status", "NODES", StatusOf),
                new("Description", "DESCRIPTION", plugin => plugin.Description),
                new("Author", "AUTHOR", plugin => plugin.Author, IsShown: false),
            ]);
        var plugins = await cli.Api.ListPluginsAsync(ct);
        view.Write(cli.Out, plugins, cli.IsOn("--quiet") ? "{{.Name}}" : cli.Text("--format"));
    }

    /// <summary><c>2 running, 1 missing</c></summary>
    private static string StatusOf(ClusterPluginDto plugin) => string.Join(", ", plugin.Nodes
        .Where(node => node.Needed || !plugin.Enabled).CountBy(node => node.State)
        .Select(state => $"{state.Value} {state.Key}"));

    private static void WritePretty(Invocation cli, ClusterPluginDto plugin)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Name", plugin.Name);
        text.Line("Version", plugin.Version);
        text.Line("Author", plugin.Author);
        text.Line("Description", plugin.Description);
        text.List("Extension points", plugin.ExtensionPoints);
        text.Line("Enabled", plugin.Enabled ? "yes" : "no");
        text.Line("Timeout", DurationSyntax.Format(plugin.Timeout));
        text.Line("On failure", plugin.ExtensionPoints.Contains("admission") ? plugin.OnFailure : null);
        WriteTable(cli, ["SETTING", "VALUE", "DESCRIPTION"],
            [.. plugin.Settings.Select(setting => new[] { setting.Name, ValueOf(setting), setting.Description })]);
        WriteTable(cli, ["NODE", "VERSION", "STATE", "RESTARTS", "ERROR"],
        [
            .. plugin.Nodes.Select(node => new[]
            {
                node.Hostname, node.Version, node.Needed ? node.State : $"{node.State} (not needed)",
                node.Restarts.ToString(CultureInfo.InvariantCulture), node.Error,
            }),
        ]);
    }

    private static void WriteTable(Invocation cli, string[] header, string[][] rows)
    {
        if (rows.Length == 0)
            return;
        var table = new TextTable(header);
        foreach (var row in rows)
            table.Add(row);
        cli.Out.WriteLine();
        table.WriteTo(cli.Out);
    }

    private static string ValueOf(PluginSettingDto setting) => setting switch
    {
        { Value: { } value } => value.ReplaceLineEndings(@"\n"),
        { IsSet: true } => "(secret)",
        { Default: { } value } => $"{value} (default)",
        _ => setting.Required ? "(required)" : "(not set)",
    };
}
