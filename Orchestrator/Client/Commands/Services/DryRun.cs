using System.Globalization;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Shows where the tasks of a new service would be placed, without creating it.</summary>
internal static class DryRun
{
    private const int MaxNodes = 20;

    public static async Task<int> RunAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        var plan = await ListOutput.TableOrJsonAsync(
            cli, () => ServiceUpdateCalls.PlanAsync(cli, spec, ct), JsonText.NodeOf, Write);
        return plan.Placed == plan.Tasks ? ExitCode.Ok : ExitCode.Failed;
    }

    private static void Write(Invocation cli, PlacementPlanDto plan)
    {
        cli.Out.WriteLine($"Nothing was created. {plan.Placed} of {DecisionText.Count(plan.Tasks, "task")} "
            + "can be scheduled now"
            + (plan.Next.Strategy == "random" ? "; with the random strategy, the actual placement may differ" : ""));
        ServiceDefaults.Write(cli.Out, "Default ", plan.Defaults);
        if (plan.Nodes.Count > 0)
            WriteNodes(cli.Out, plan.Nodes);
        if (plan.Placed < plan.Tasks)
        {
            cli.Out.WriteLine();
            cli.Out.WriteLine($"Next task after these: {DecisionText.Summary(plan.Next)}");
            WritePreemptions(cli.Out, plan.PushedOut ?? []);
        }
        DecisionText.Write(cli.Out, plan.Next);
    }

    private static void WritePreemptions(TextWriter output, IReadOnlyList<PushedOutDto> preemptions)
    {
        foreach (var entry in preemptions.Take(MaxNodes))
            output.WriteLine($"A task on {entry.Name} would preempt: {string.Join(", ", entry.Tasks)}");
        if (preemptions.Count > MaxNodes)
            output.WriteLine($"and {preemptions.Count - MaxNodes} more would preempt other tasks");
    }

    private static void WriteNodes(TextWriter output, IReadOnlyList<PlannedNodeDto> nodes)
    {
        output.WriteLine();
        var table = new TextTable("NODE", "NEW TASKS");
        foreach (var node in nodes.Take(MaxNodes))
            table.Add(node.Name, node.Tasks.ToString(CultureInfo.InvariantCulture));
        table.WriteTo(output);
        DecisionText.WriteMore(output, nodes.Count - MaxNodes);
    }
}
