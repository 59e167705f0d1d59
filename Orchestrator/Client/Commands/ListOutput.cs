using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands;

internal static class ListOutput
{
    /// <summary>Applies <c>--quiet</c>, which takes precedence as in Docker's client, and <c>--format</c>.</summary>
    /// <param name="key">the name or ID that other commands accept</param>
    public static void Write<T>(this ListView<T> view, Invocation run, IReadOnlyList<T> rows, Func<T, string?> key)
    {
        if (run.IsOn("--quiet"))
            foreach (var row in rows)
                run.Out.WriteLine(key(row));
        else
            view.Write(run.Out, rows, run.Text("--format"));
    }

    /// <summary>For commands whose <c>--format</c> is table or json. Checks the flag before the request.</summary>
    public static async Task<int> TableOrJsonAsync<T>(
        Invocation run, Func<Task<T>> request, Func<T, JsonNode?> toJson, Action<Invocation, T> writeTable)
    {
        var isJson = run.Choice("--format", "table", "json") == "json";
        var response = await request();
        if (isJson)
            run.Out.WriteLine(JsonText.Indented(toJson(response)));
        else
            writeTable(run, response);
        return ExitCode.Ok;
    }

    /// <summary>For commands that list only with <c>--ls</c>.</summary>
    public static void WarnOfUnusedFlags(Invocation run)
    {
        foreach (var flag in ((string[])["--quiet", "--format"]).Where(run.IsGiven))
            run.Error.WriteLine($"Warning: {flag} has no effect without --ls");
    }
}
