using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints what a deployment or rollback has stored in one namespace, as <c>docker stack deploy</c> does.
/// </summary>
internal sealed class DeploymentOutput(Invocation cli, NamespacePlanDto plan)
{
    private List<StackChangeDto> _printedLater = [];

    /// <summary>The messages that concern no single object.</summary>
    public static void WriteMessages(Invocation cli, NamespacePlanDto plan)
    {
        foreach (var note in plan.Notes)
            cli.Error.WriteLine(note);
        cli.Warn([.. plan.Warnings, .. plan.Kept]);
    }

    public void WriteNamespace(TextWriter output)
    {
        if (plan.Changes.FirstOrDefault(change => change.Kind == StackChangeDto.Namespace) is { Action: var action })
            output.WriteLine(
                $"{(action == StackChangeDto.Create ? "Creating" : "Updating the quota of")} namespace {plan.Name}");
    }

    /// <param name="waits">the removals that the leader defers are left to <see cref="WritePruned"/></param>
    public void Write(TextWriter output, bool hasHeading, bool waits)
    {
        var shown =
            plan.Changes.Where(one => one is { Action: not StackChangeDto.None, Kind: not StackChangeDto.Namespace });
        _printedLater = [.. shown.Where(change => change.Deferred && waits)];
        var lines = shown.Except(_printedLater).SelectMany(LinesOf).ToList();
        if (hasHeading && lines.Count > 0)
            output.WriteLine($"Namespace {plan.Name}:");
        lines.ForEach(output.WriteLine);
        WriteMessages(cli, plan);
        cli.Warn([.. plan.Changes.SelectMany(change => change.Warnings ?? []).Except(plan.Warnings)]);
        if (string.Join(", ", shown.Where(change => change.Deferred).Select(change => change.Name)) is [_, ..] names)
            cli.Error.WriteLine($"Pruned once the stack's services are ready: {names}");
        OneShotLines.Write(cli, cli.Error, plan.OneShots);
    }

    /// <summary>Call this after the deployment has succeeded.</summary>
    public void WritePruned(TextWriter output) => _printedLater.SelectMany(LinesOf).ToList().ForEach(output.WriteLine);

    private static IEnumerable<string> LinesOf(StackChangeDto change)
    {
        var verb = change.Action switch
        {
            StackChangeDto.Create => "Creating",
            StackChangeDto.Remove => "Removing",
            _ => "Updating",
        };
        var fields = change.Kind == StackChangeDto.BackupPolicy ? change.Fields : null;
        var id = change.Id is null ? "" : $" (id: {change.Id})";
        return SpecChanges.Lines(fields ?? []).Select(line => $"    {line}")
            .Prepend($"{verb} {change.Kind.Replace('-', ' ')} {change.Name}{id}");
    }
}
