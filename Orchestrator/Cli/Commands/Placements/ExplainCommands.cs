using System.Text.Json.Nodes;
using Orchestrator.Cli.Commands.Nodes;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Rendering;

namespace Orchestrator.Cli.Commands.Placements;

/// <summary>Why tasks go where they go, or nowhere.</summary>
internal static class ExplainCommands
{
    public static CliCommand BuildService() => New("service", ServiceClient.Kind,
        "Where the next task of a service would go, or what each node lacks.", RunServiceAsync);

    public static CliCommand BuildTask() => New("task", completes: null,
        "Where a task is and whether its node still suits it, or why it waits.", RunTaskAsync);

    public static CliCommand BuildNode() => New("node", NodeClient.Kind,
        "What a node holds, and what it would take of that which waits; self is this host.", RunNodeAsync);

    private static CliCommand New(
        string kind, ArgumentKind? completes, string summary, Func<Invocation, CancellationToken, Task<int>> run) =>
        new($"explain {kind}", summary, run)
    {
        Examples =
        [
            $"swarmnet explain {kind} {Example(kind)}", $"swarmnet explain {kind} {Example(kind)} --format json",
        ],
        Usage = kind == "node" ? "self|NODE" : kind.ToUpperInvariant(),
        MinArguments = 1,
        MaxArguments = 1,
        Completes = completes,
        Flags = [Flag.Format("table or json", "-f")],
    };

    private static string Example(string kind) => kind switch
    {
        "service" => "web",
        "task" => "web.1",
        _ => "host1",
    };

    private static Task<int> RunServiceAsync(Invocation run, CancellationToken ct) => ShowAsync(
        run, ExplanationText.Service, PlacementClient.ToJson,
        () => NameSearch.WithHintAsync(run, ServiceClient.Kind, run.Arguments[0], run.Api.ExplainServiceAsync, ct));

    private static Task<int> RunTaskAsync(Invocation run, CancellationToken ct) => ShowAsync(
        run, ExplanationText.Task, PlacementClient.ToJson, () => run.Api.ExplainTaskAsync(run.Arguments[0], ct));

    private static Task<int> RunNodeAsync(Invocation run, CancellationToken ct) => ShowAsync(
        run, ExplanationText.Node, PlacementClient.ToJson, async () =>
        {
            var name = await NameSearch.OwnNameAsync(run, run.Arguments[0], ct);
            return await NameSearch.WithHintAsync(run, NodeClient.Kind, name, run.Api.ExplainNodeAsync, ct);
        });

    private static async Task<int> ShowAsync<T>(
        Invocation run, Action<Invocation, T> write, Func<T, JsonNode?> toJson, Func<Task<T>> get)
    {
        var isJson = run.Choice("--format", "table", "json") == "json";
        var explanation = await get();
        if (isJson)
            run.Out.WriteLine(JsonText.Indented(toJson(explanation)));
        else
            write(run, explanation);
        return ExitCode.Ok;
    }
}
