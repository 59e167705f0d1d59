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
        Func<Invocation, CancellationToken, Task> run) => new($"explain {kind}", summary, run)
    {
        Examples = [$"swarmnet explain {kind} {example}", $"swarmnet explain {kind} {example} --format json"],
        Usage = ArgumentSyntax.Exactly(1, kind == "node" ? "self|NODE" : kind.ToUpperInvariant()),
        Completes = completes,
        Flags = [Flag.Format("table or json", "-f")],
    };

    private static Task RunServiceAsync(Invocation cli, CancellationToken ct) => ListOutput.TableOrJsonAsync(
        cli, () => NameSearch.WithHintAsync(cli, ServiceClient.Kind, cli.Arguments[0], cli.Api.ExplainServiceAsync, ct),
        JsonText.NodeOf, service => WriteServiceAsync(cli, service, ct));

    private static Task RunTaskAsync(Invocation cli, CancellationToken ct) => ListOutput.TableOrJsonAsync(
        cli, () => cli.Api.ExplainTaskAsync(cli.Arguments[0], ct), JsonText.NodeOf,
        task => WriteTaskAsync(cli, task, ct));

    private static async Task WriteServiceAsync(Invocation cli, ServiceExplanationDto service, CancellationToken ct)
    {
        var failures = await cli.Api.ListFailuresAsync([service.Name], ct);
        ExplanationText.Service(cli, service, await FailureReport.ReadAsync(cli.Api, failures, ct));
    }

    private static async Task WriteTaskAsync(Invocation cli, TaskExplanationDto task, CancellationToken ct)
    {
        var failed = task.Failing?.TaskId ?? (task.Err is null ? null : task.TaskId);
        ExplanationText.Task(cli, task, failed is null ? new() : await cli.Api.GetLastOutputAsync(failed, ct));
    }

    private static Task RunNodeAsync(Invocation cli, CancellationToken ct) =>
        ListOutput.TableOrJsonAsync(cli, () => ReadNodeAsync(cli, ct), JsonText.NodeOf, ExplanationText.Node);

    private static async Task<NodeExplanationDto> ReadNodeAsync(Invocation cli, CancellationToken ct)
    {
        var name = await NameSearch.ResolveSelfAsync(cli, cli.Arguments[0], ct);
        var parts = await NamespaceView.ReadAsync(
            await NamespaceView.AllAsync(cli, ct), view => ExplainNodeAsync(view, name, ct), ct);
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
}
