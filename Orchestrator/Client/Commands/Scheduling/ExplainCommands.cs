using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Scheduling;

internal static class ExplainCommands
{
    public static CliCommand BuildService() => New("service", "web", ServiceClient.Kind,
        "Show why a service's tasks fail or are pending, and where its next task would be placed.", RunServiceAsync);

    public static CliCommand BuildTask() => New("task", "web.1", completes: null,
        "Show where a task runs and whether its node is still suitable, or why the task fails or is pending.",
        RunTaskAsync);

    public static CliCommand BuildNode() => New("node", "host1", NodeClient.Kind,
        "Show a node's reservations and which pending tasks it could accept; self is this host.", RunNodeAsync);

    private static CliCommand New(
        string kind, string example, ArgumentKind? completes, string summary,
        Func<Invocation, CancellationToken, Task<int>> run) => new($"explain {kind}", summary, run)
    {
        Examples = [$"swarmnet explain {kind} {example}", $"swarmnet explain {kind} {example} --format json"],
        OneArgument = kind == "node" ? "self|NODE" : kind.ToUpperInvariant(),
        Completes = completes,
        Flags = [Flag.Format("table or json", "-f")],
    };

    private static Task<int> RunServiceAsync(Invocation run, CancellationToken ct) => ShowAsync(
        run, service => WriteServiceAsync(run, service, ct), PlacementClient.ToJson,
        () => NameSearch.WithHintAsync(run, ServiceClient.Kind, run.Arguments[0], run.Api.ExplainServiceAsync, ct));

    private static Task<int> RunTaskAsync(Invocation run, CancellationToken ct) => ShowAsync(
        run, task => WriteTaskAsync(run, task, ct), PlacementClient.ToJson,
        () => run.Api.ExplainTaskAsync(run.Arguments[0], ct));

    private static async Task WriteServiceAsync(Invocation run, ServiceExplanationDto service, CancellationToken ct)
    {
        var failures = await run.Api.ListFailuresAsync([service.Name], ct);
        ExplanationText.Service(run, service, await FailureReport.ReadAsync(run.Api, failures, ct));
    }

    private static async Task WriteTaskAsync(Invocation run, TaskExplanationDto task, CancellationToken ct)
    {
        var failed = task.Failing?.TaskId ?? (task.Err is null ? null : task.TaskId);
        ExplanationText.Task(run, task, failed is null ? new() : await run.Api.GetLastOutputAsync(failed, ct));
    }

    private static Task<int> RunNodeAsync(Invocation run, CancellationToken ct) =>
        ListOutput.TableOrJsonAsync(run, () => ReadNodeAsync(run, ct), PlacementClient.ToJson, ExplanationText.Node);

    private static async Task<NodeExplanationDto> ReadNodeAsync(Invocation run, CancellationToken ct)
    {
        var name = await NameSearch.ResolveSelfAsync(run, run.Arguments[0], ct);
        var parts = await NamespaceView.ReadAsync(
            await NamespaceView.AllAsync(run, ct), view => ExplainNodeAsync(view, name, ct), ct);
        return parts is [var only] ? only : parts[0] with
        {
            Waiting = [.. parts.SelectMany(part => part.Waiting).OrderBy(waiting => waiting.Since)],
            LeftOut = parts.Sum(part => part.LeftOut),
        };
    }

    private static async Task<NodeExplanationDto> ExplainNodeAsync(
        NamespaceView view, string name, CancellationToken ct)
    {
        var node = await NameSearch.WithHintAsync(view.Cli, NodeClient.Kind, name, view.Cli.Api.ExplainNodeAsync, ct);
        foreach (var waiting in node.Waiting)
        {
            waiting.Name = view.Qualify(waiting.Name);
            if (waiting.Verdict.Remedy is { } remedy)
                waiting.Verdict.Remedy = view.Cli.Hints.Apply(remedy);
        }
        return node;
    }

    private static async Task<int> ShowAsync<T>(
        Invocation run, Func<T, Task> write, Func<T, JsonNode?> toJson, Func<Task<T>> get)
    {
        var isJson = run.Choice("--format", "table", "json") == "json";
        var explanation = await get();
        if (isJson)
            run.Out.WriteLine(JsonText.Indented(toJson(explanation)));
        else
            await write(explanation);
        return ExitCode.Ok;
    }
}
