using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands;

internal static class ListOutput
{
    /// <summary>Applies <c>--quiet</c>, which takes precedence as in Docker's client, and <c>--format</c>.</summary>
    /// <param name="key">the name or ID that other commands accept</param>
    public static void Write<T>(this ListView<T> view, Invocation cli, IReadOnlyList<T> rows, Func<T, string?> key)
    {
        if (cli.IsOn("--quiet"))
            foreach (var row in rows)
                cli.Out.WriteLine(key(row));
        else
            view.Write(cli.Out, rows, cli.Text("--format"));
    }

    /// <summary>For commands whose <c>--format</c> is table or json. Checks the flag before the request.</summary>
    /// <returns>the response that was printed</returns>
    public static async Task<T> TableOrJsonAsync<T>(
        Invocation cli, Func<Task<T>> request, Func<T, JsonNode?> toJson, Func<T, Task> writeTable)
    {
        var isJson = cli.Choice("--format", "table", "json") == "json";
        var response = await request();
        if (isJson)
            cli.Out.WriteLine(JsonText.Indented(toJson(response)));
        else
            await writeTable(response);
        return response;
    }

    public static Task<T> TableOrJsonAsync<T>(
        Invocation cli, Func<Task<T>> request, Func<T, JsonNode?> toJson, Action<Invocation, T> writeTable) =>
        TableOrJsonAsync(cli, request, toJson, response =>
        {
            writeTable(cli, response);
            return Task.CompletedTask;
        });

    /// <summary>For commands that list only with <c>--ls</c>.</summary>
    public static void WarnOfUnusedFlags(Invocation cli)
    {
        foreach (var flag in ((string[])["--quiet", "--format"]).Where(cli.IsGiven))
            cli.Error.WriteLine($"Warning: {flag} has no effect without --ls");
    }
}
