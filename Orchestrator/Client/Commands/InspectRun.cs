using System.CommandLine;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands;

/// <summary>Shared by the inspect commands: prints the objects found, and an error for each missing one.</summary>
internal static class InspectRun
{
    /// <param name="template">an example for <c>--format</c></param>
    public static IEnumerable<Option> Flags(string template) =>
    [
        Flag.Format($"json, or a template like '{template}'", "-f"),
        Flag.Switch("--pretty", "Print in a human-readable format"),
    ];

    public static async Task<int> ShowAsync<T>(Invocation cli, Func<string, Task<ApiDocument<T>>> get, Action<T> pretty)
    {
        var found = new List<ApiDocument<T>>();
        var isPretty = cli.IsOn("--pretty");
        if (isPretty && cli.Has("--format"))
            throw CliException.Usage("--pretty and --format cannot be used together");
        var exitCode = await BatchRun.EachAsync(cli, async name => found.Add(await get(name)));
        if (isPretty)
            foreach (var document in found)
                pretty(document.Read());
        else if (found.Count > 0 || string.IsNullOrEmpty(cli.Text("--format")))
            ObjectView.Write(
                cli.Out, found.ConvertAll(document => document.Json),
                found is [var first, ..] ? first.Schema : TemplateSchema.Open, cli.Text("--format"));
        return exitCode;
    }

    /// <summary>Prints settings that exist once in the cluster, as JSON or through <c>--format</c>.</summary>
    public static void Write<T>(Invocation cli, ApiDocument<T> settings) =>
        ObjectView.Write(cli.Out, [settings.Json], settings.Schema, cli.Text("--format"));
}
