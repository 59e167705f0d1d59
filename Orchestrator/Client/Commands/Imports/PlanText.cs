using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Scheduling;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Prints the plan of an import. A cutover moves units: stacks, or services outside a stack.</summary>
internal static class PlanText
{
    public static void Write(
        TextWriter output, ImportState state, ObjectPlan objects, IReadOnlyList<CutoverPlan> plans,
        IEnumerable<string> units)
    {
        WriteSection(output, "Nodes, networks, configs and secrets", objects.Findings,
        [
            .. objects.Labels.Select(step =>
                $"+ labels of node {NameSearch.NameOf(step.Node)}: {TextFormat.Labels(step.Added)}"),
            .. objects.Networks.Select(network => $"+ network {network.Name}" + (network.Ipam?.Config is { } pools
                ? $": {ImportState.Join(pools.Select(pool => pool.Subnet ?? ""))}" : "")),
            .. objects.Configs.Select(config => $"+ config {config.Name}"),
            .. objects.Secrets.Select(secret => $"+ secret {secret.Spec.Name}: its data must be supplied"),
        ]);
        foreach (var plan in plans)
            WriteSection(output, $"Cutover of {plan.Title}{UnfinishedNote(plan)}", plan.Findings,
            [
                .. plan.Services.Select(move => $"+ service {move.Old.Name}: "
                    + TextFormat.Image(move.Spec.TaskTemplate?.ContainerSpec?.Image, inFull: false) + ", "
                    + (move.Old.Replicas is { } replicas ? DecisionText.Count(replicas, "replica") : "global")),
                .. plan.Bindings.Select(volume => $"+ volume {volume.Name}: bound to node {volume.Host}"),
            ]);
        WriteSection(output, "Already in swarmnet", [], [.. units.Where(state.IsMoved)]);
        var general = CutoverPlan.GlobalFindings(state).ToList();
        WriteSection(output, "General", general, []);
        var all = plans.SelectMany(plan => plan.Findings).Concat(objects.Findings).Concat(general).ToList();
        output.WriteLine($"Nothing was changed. Blocked: {all.Count(item => item.Blocks)}. "
            + $"Warnings to accept: {all.Count(item => item.Risk is not null)}.");
    }

    private static string UnfinishedNote(CutoverPlan plan) =>
        plan.Services.Exists(move => move.Old.Record is not null) ? " (a cutover or rollback is unfinished)" : "";

    private static void WriteSection(
        TextWriter output, string title, List<ImportFinding> findings, IReadOnlyList<string> lines)
    {
        if (lines.Count + findings.Count == 0)
            return;
        output.WriteLine(title);
        var worstLast = findings.OrderBy(item => (item.Blocks, item.Risk is not null)).Select(item => item.ToString());
        foreach (var line in lines.Concat(worstLast))
            output.WriteLine($"  {line}");
        output.WriteLine();
    }
}
