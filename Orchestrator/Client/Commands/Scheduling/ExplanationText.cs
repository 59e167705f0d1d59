using System.Globalization;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Commands.Scheduling;

internal static class ExplanationText
{
    private const int MaxWaiting = 20;
    private const int MaxNodesWithClosedPorts = 5;

    public static void Service(Invocation run, ServiceExplanationDto service, IReadOnlyList<FailureReport> causes)
    {
        var unprintedCauses = causes.ToDictionary(cause => cause.Failure.TaskId, StringComparer.Ordinal);
        foreach (var task in service.Failing ?? [])
            WriteFailing(run, task, service.Name,
                unprintedCauses.Remove(task.TaskId ?? "", out var found) ? found.Output : new());
        if (service.FailingTasks > service.Failing?.Count)
            run.Out.WriteLine($"and {service.FailingTasks - service.Failing.Count} more");
        foreach (var task in service.Unready ?? [])
            run.Out.WriteLine($"{task.Name} gets no new connections: {SanitizedText.Of(task.Err)}");
        if (service.UnreadyTasks > service.Unready?.Count)
            run.Out.WriteLine($"and {service.UnreadyTasks - service.Unready.Count} more");
        foreach (var cause in unprintedCauses.Values)
            cause.WriteTo(run.Out);
        var waiting = service.Waiting == 0
            ? "no pending tasks; an additional task"
            : $"{DecisionText.Count(service.Waiting, "task")} pending "
                + $"for {Age(run, service.WaitingSince)}; next task";
        run.Out.WriteLine($"Service {service.Name}: {waiting}: {DecisionText.Summary(service.Next)}");
        if (service.Err is { } reason && reason != service.Next.Reason)
            run.Out.WriteLine($"Last scheduling attempt: {reason}");
        // The placement of an additional task would distract from the failure.
        if (service.Waiting > 0 || service.FailingTasks == 0)
            DecisionText.Write(run.Out, service.Next);
        if (service.Closed is { Count: > 0 } closed)
            WriteClosedPorts(run.Out, closed);
        if (service.Domains is { } domains)
            WriteDomains(run, domains);
        if (service.Autoscaling is { } scaling)
            AutoscaledService.Explain(run, scaling);
        WriteProblems(run, service.Problems);
    }

    public static void Task(Invocation run, TaskExplanationDto task, LastOutputDto output)
    {
        var since = Ages.Ago(task.Since, run.Now);
        var where = task.Node is { } node ? $" on {node.Name}" : "";
        run.Out.WriteLine($"Task {task.Name} ({task.TaskId}): {task.State}{where}, {since}; desired state: "
            + $"{task.DesiredState}");
        if (task.Err is { } error)
            run.Out.WriteLine(SanitizedText.Of(error));
        if (task.Failing is { } failing)
            WriteFailing(run, failing, task.Name[..task.Name.LastIndexOf('.')], output);
        else
            FailureReport.WriteOutput(run.Out, output);
        if (task.Node is { } found && task.Failing is not { Again: null }) // Again is null if no restart follows
            run.Out.WriteLine(found.Fits
                ? $"{found.Name} is still suitable for the task"
                : $"{found.Name} is no longer suitable for the task: {found.Detail}; {found.Remedy}");
        if (task.Next is { } next)
        {
            run.Out.WriteLine($"Now: {DecisionText.Summary(next)}");
            DecisionText.Write(run.Out, next);
        }
    }

    public static void Node(Invocation run, NodeExplanationDto node)
    {
        run.Out.WriteLine($"Node {node.Name} ({node.NodeId}): {node.State}, {node.Availability}");
        run.Out.WriteLine($"Tasks: {node.Tasks}");
        run.Out.WriteLine($"Reserved: {string.Join(", ", Reservations(node))}");
        if (node.Networks is { } networks)
            WriteNetworks(run.Out, networks);
        WriteProblems(run, node.Problems);
        if (node.Waiting.Count == 0)
        {
            run.Out.WriteLine("No service has pending tasks");
            return;
        }
        run.Out.WriteLine();
        var table = new TextTable();
        table.Add("WAITING SERVICE", "TASKS", "FOR", "VERDICT", "WHAT WOULD HELP");
        foreach (var waiting in node.Waiting.Take(MaxWaiting))
            table.Add(
                waiting.Name, waiting.Tasks.ToString(CultureInfo.InvariantCulture), Age(run, waiting.Since),
                waiting.Verdict.Fits ? "fits" : $"{waiting.Verdict.Filter}: {waiting.Verdict.Detail}",
                waiting.Verdict.Remedy ?? "");
        table.WriteTo(run.Out);
        DecisionText.WriteMore(run.Out, node.Waiting.Count - MaxWaiting + node.LeftOut);
    }

    private static void WriteFailing(Invocation run, FailingTaskDto task, string service, LastOutputDto output)
    {
        var times = task.Times == 1 ? "failed" : $"failed {task.Times} times in a row, last";
        var last = task.Since is { } since ? $" {Ages.Ago(since, run.Now)} on {task.Node}: {task.Err}" : "";
        run.Out.WriteLine($"{task.Name} {times}{SanitizedText.Of(last)}");
        FailureReport.WriteOutput(run.Out, output);
        run.Out.WriteLine(task.Again switch
        {
            null => "  The restart policy allows no further restart. To start the task again: "
                + $"swarmnet service update --force {service}",
            { } retryAt when retryAt > run.Now =>
                $"  Next attempt in {Ages.Describe(retryAt - run.Now).ToLowerInvariant()}",
            _ => $"  The replacement task is {task.State}",
        });
        if (task.TaskId is { } id)
            run.Out.WriteLine($"  See the logs: swarmnet service logs {id}");
    }

    private static void WriteClosedPorts(TextWriter output, IReadOnlyList<ClosedPortsDto> closed)
    {
        output.WriteLine();
        output.WriteLine("the service's published ports are unreachable on some nodes");
        var table = new TextTable();
        table.Add("NODE", "WHY");
        foreach (var node in closed.Take(MaxNodesWithClosedPorts))
            table.Add(node.Name, node.Why);
        table.WriteTo(output);
        if (closed.Count > MaxNodesWithClosedPorts)
            output.WriteLine("and others");
    }

    private static void WriteProblems(Invocation run, IReadOnlyList<ProblemDto>? problems)
    {
        foreach (var problem in problems ?? [])
        {
            run.Out.WriteLine($"Problem: {problem.Summary}");
            run.Out.WriteLine($"  why: {problem.Cause}");
            foreach (var line in problem.Fix.Split('\n'))
                run.Out.WriteLine($"  fix: {run.Hints.Apply(line)}");
        }
    }

    private static void WriteDomains(Invocation run, IReadOnlyList<FindingDto> findings)
    {
        run.Out.WriteLine();
        run.Out.WriteLine("Domains:");
        foreach (var finding in findings)
        {
            run.Out.WriteLine($"  {finding.Severity}: {finding.What}");
            if (finding.Why is { } why)
                run.Out.WriteLine($"    {why}");
            if (finding.Fix is { } fix)
                run.Out.WriteLine($"    Fix: {fix}");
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

    private static string Age(Invocation run, DateTimeOffset? since) =>
        since is { } time ? Ages.Describe(run.Now - time).ToLowerInvariant() : "";
}
