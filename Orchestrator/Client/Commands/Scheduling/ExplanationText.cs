using System.Globalization;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Scheduling;

/// <summary>Prints the scheduler's explanation of a service, task or node, like <c>kubectl describe</c>.</summary>
internal static class ExplanationText
{
    private const int MaxPendingServices = 20;
    private const int MaxUnreachableNodes = 5;

    public static void Service(Invocation cli, ServiceExplanationDto service, IReadOnlyList<FailureReport> causes)
    {
        var unprintedCauses = causes.ToDictionary(cause => cause.Failure.TaskId, StringComparer.Ordinal);
        foreach (var task in service.Failing ?? [])
            WriteFailing(cli, task, service.Name,
                unprintedCauses.Remove(task.TaskId ?? "", out var found) ? found.Output : new());
        if (service.Failing is { } failing)
            DecisionText.WriteMore(cli.Out, service.FailingTasks - failing.Count);
        foreach (var task in service.Unready ?? [])
            cli.Out.WriteLine($"{task.Name} gets no new connections: {SanitizedText.Of(task.Err)}");
        if (service.Unready is { } unready)
            DecisionText.WriteMore(cli.Out, service.UnreadyTasks - unready.Count);
        foreach (var cause in unprintedCauses.Values)
            cause.WriteTo(cli.Out);
        var (pendingCount, nextPlacement) = (service.Waiting, service.Next);
        var subject = pendingCount == 0
            ? "no pending tasks; an additional task"
            : $"{DecisionText.Count(pendingCount, "task")} pending "
                + $"for {Age(cli, service.WaitingSince)}; next task";
        cli.Out.WriteLine($"Service {service.Name}: {subject}: {DecisionText.Summary(nextPlacement)}");
        if (service.Err is { } reason && reason != nextPlacement.Reason)
            cli.Out.WriteLine($"Last scheduling attempt: {reason}");
        // The placement of an additional task would distract from the failure.
        if (pendingCount > 0 || service.FailingTasks == 0)
            DecisionText.Write(cli.Out, nextPlacement);
        if (service.Closed is { Count: > 0 } unreachableNodes)
            WriteUnreachableNodes(cli.Out, unreachableNodes);
        if (service.Domains is { } domains)
            WriteDomains(cli, domains);
        if (service.Autoscaling is { } scaling)
            AutoscaledService.Explain(cli, scaling);
        WriteProblems(cli, service.Problems);
    }

    public static void Task(Invocation cli, TaskExplanationDto task, LastOutputDto output)
    {
        var since = Ages.Ago(task.Since, cli.Now);
        var where = task.Node is { } node ? $" on {node.Name}" : "";
        cli.Out.WriteLine($"Task {task.Name} ({task.TaskId}): {task.State}{where}, {since}; desired state: "
            + $"{task.DesiredState}");
        if (task.Err is { } error)
            cli.Out.WriteLine(SanitizedText.Of(error));
        if (task.Failing is { } failing)
            WriteFailing(cli, failing, task.Name[..task.Name.LastIndexOf('.')], output);
        else
            FailureReport.WriteOutput(cli.Out, output);
        var willNotRestart = task.Failing is { Again: null }; // no restart time is set
        if (task.Node is { } nodeCheck && !willNotRestart) // the result of the scheduler's filters for its node
            cli.Out.WriteLine(nodeCheck.Fits
                ? $"{nodeCheck.Name} is still suitable for the task"
                : $"{nodeCheck.Name} is no longer suitable for the task: {nodeCheck.Detail}; {nodeCheck.Remedy}");
        if (task.Next is { } nextPlacement)
        {
            cli.Out.WriteLine($"Now: {DecisionText.Summary(nextPlacement)}");
            DecisionText.Write(cli.Out, nextPlacement);
        }
    }

    public static void Node(Invocation cli, NodeExplanationDto node)
    {
        cli.Out.WriteLine($"Node {node.Name} ({node.NodeId}): {node.State}, {node.Availability}");
        cli.Out.WriteLine($"Tasks: {node.Tasks}");
        cli.Out.WriteLine($"Reserved: {string.Join(", ", Reservations(node))}");
        if (node.Networks is { } networks)
            WriteNetworks(cli.Out, networks);
        WriteProblems(cli, node.Problems);
        var (pendingServices, omittedByManager) = (node.Waiting, node.LeftOut);
        if (pendingServices.Count == 0)
        {
            cli.Out.WriteLine("No service has pending tasks");
            return;
        }
        cli.Out.WriteLine();
        var table = new TextTable("WAITING SERVICE", "TASKS", "FOR", "VERDICT", "WHAT WOULD HELP");
        foreach (var service in pendingServices.Take(MaxPendingServices))
            table.Add(
                service.Name, service.Tasks.ToString(CultureInfo.InvariantCulture), Age(cli, service.Since),
                service.Verdict.Fits ? "fits" : $"{service.Verdict.Filter}: {service.Verdict.Detail}",
                service.Verdict.Remedy ?? "");
        table.WriteTo(cli.Out);
        DecisionText.WriteMore(cli.Out, pendingServices.Count - MaxPendingServices + omittedByManager);
    }

    private static void WriteFailing(Invocation cli, FailingTaskDto task, string service, LastOutputDto output)
    {
        var (consecutiveFailures, nextAttemptAt) = (task.Times, task.Again);
        var times = consecutiveFailures == 1 ? "failed" : $"failed {consecutiveFailures} times in a row, last";
        var last = task.Since is { } since ? $" {Ages.Ago(since, cli.Now)} on {task.Node}: {task.Err}" : "";
        cli.Out.WriteLine($"{task.Name} {times}{SanitizedText.Of(last)}");
        FailureReport.WriteOutput(cli.Out, output);
        cli.Out.WriteLine(nextAttemptAt switch
        {
            null => "  The restart policy allows no further restart. To start the task again: "
                + $"swarmnet service update --force {service}",
            { } retryAt when retryAt > cli.Now =>
                $"  Next attempt in {Ages.Describe(retryAt - cli.Now).ToLowerInvariant()}",
            _ => $"  The replacement task is {task.State}",
        });
        if (task.TaskId is { } id)
            cli.Out.WriteLine($"  See the logs: swarmnet service logs {id}");
    }

    private static void WriteUnreachableNodes(TextWriter output, IReadOnlyList<ClosedPortsDto> nodes)
    {
        output.WriteLine();
        output.WriteLine("the service's published ports are unreachable on some nodes");
        var table = new TextTable("NODE", "WHY");
        foreach (var node in nodes.Take(MaxUnreachableNodes))
            table.Add(node.Name, node.Why);
        table.WriteTo(output);
        if (nodes.Count > MaxUnreachableNodes)
            output.WriteLine("and others");
    }

    private static void WriteProblems(Invocation cli, IReadOnlyList<ProblemDto>? problems)
    {
        foreach (var problem in problems ?? [])
        {
            cli.Out.WriteLine($"Problem: {problem.Summary}");
            cli.Out.WriteLine($"  why: {problem.Cause}");
            foreach (var line in problem.Fix.Split('\n'))
                cli.Out.WriteLine($"  fix: {cli.Hints.Apply(line)}");
        }
    }

    private static void WriteDomains(Invocation cli, IReadOnlyList<FindingDto> findings)
    {
        cli.Out.WriteLine();
        cli.Out.WriteLine("Domains:");
        foreach (var finding in findings)
        {
            cli.Out.WriteLine($"  {finding.Severity}: {finding.What}");
            if (finding.Why is { } consequence)
                cli.Out.WriteLine($"    {consequence}");
            if (finding.Fix is { } fix)
                cli.Out.WriteLine($"    Fix: {fix}");
        }
    }

    private static void WriteNetworks(TextWriter output, NodeNetworksDto networks)
    {
        var state = networks.Encrypts ? "available, with encryption" : "available, without encryption support";
        output.WriteLine($"Networks: {networks.Err ?? state}");
        if (networks.ClosedPorts is { } ports)
            output.WriteLine($"Published ports that are not forwarded to any task: {string.Join(", ", ports)}");
    }

    private static IEnumerable<string> Reservations(NodeExplanationDto node)
    {
        var (reserved, capacity) = (node.Reserved, node.Capacity);
        yield return $"CPU {Amounts.OfCpus(reserved.NanoCpus)} of {Amounts.OfCpus(capacity.NanoCpus)}";
        yield return $"memory {Amounts.OfBytes(reserved.MemoryBytes)} of {Amounts.OfBytes(capacity.MemoryBytes)}";
        foreach (var kind in (capacity.GenericResources ?? []).Select(ResourceSyntax.KindOf).Distinct())
            yield return $"{kind} {Units(reserved, kind)} of {Units(capacity, kind)}";
    }

    private static long Units(NodeResourcesDto resources, string kind) => (resources.GenericResources ?? [])
        .Where(resource => ResourceSyntax.KindOf(resource) == kind)
        .Sum(resource => resource.DiscreteResourceSpec?.Value ?? 1);

    private static string Age(Invocation cli, DateTimeOffset? since) =>
        since is { } time ? Ages.Describe(cli.Now - time).ToLowerInvariant() : "";
}
