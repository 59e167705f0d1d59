using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>Acts like an operator who trusts <c>swarmnet doctor</c>.</summary>
internal static partial class Doctor
{
    /// <summary>The time after which something counts as staying broken.</summary>
    private const int Seconds = 90;

    /// <summary>Unless the subject recovers by itself, a finding must name it.</summary>
    /// <param name="subject">the name of a service or a node</param>
    /// <returns>the fixes of those findings</returns>
    public static async Task<string[]> RequireProblemAsync(World world, string subject, Func<Task<bool>> works)
    {
        string[] fixes = [];
        if (!await World.WaitAsync(Seconds, async () => await works() || (fixes = await FixesAsync(world, subject)) is not []))
            world.Violations.Add(Property.Diagnosis, "no problem is open", $"{subject} stays broken");
        return fixes;
    }

    /// <summary>Also runs the first printed command that changes something, which must repair the subject.</summary>
    public static async Task RepairAsync(World world, string subject, Func<Task<bool>> works)
    {
        var fixes = await RequireProblemAsync(world, subject, works);
        var command = fixes.SelectMany(fix => CommandPattern().Matches(fix)).Select(match => match.Value.TrimEnd('.'))
            .FirstOrDefault(found => !CommandCoverage.IsReadOnly(found) && !PlaceholderPattern().IsMatch(found));
        if (command is null || await works())
            return;
        var result = await world.Hosts.RunAsync(command);
        if (!await World.WaitAsync(Seconds, works))
            world.Violations.Add(Property.Diagnosis, "the printed fix does not work", $"{command}: {result}");
    }

    /// <summary>A manager may exit before it has reported its disk. The advice is then to run doctor on its host.</summary>
    public static async Task RequireFullDiskAsync(World world, int host)
    {
        if (!await World.WaitAsync(Seconds, async () => await FixesAsync(world, "disk") is not [] || await ExplainsExitAsync(world, host)))
            world.Violations.Add(Property.Diagnosis, "no problem is open", "disk stays broken");
    }

    private static async Task<bool> ExplainsExitAsync(World world, int host)
    {
        var daemon = world.Hosts.Daemon(host);
        if (!daemon.HasEnded)
            return false;
        var command = $"export SWARMNET_DATA_DIR={daemon.DataDirectory}; swarmnet doctor --format json";
        var output = (await world.Hosts.RunAsync(command, host: host)).Output;
        return output.StartsWith('[') && JsonNode.Parse(output)!.AsArray()
            .Any(finding => (string?)finding!["Check"] == "space" && (string?)finding["Severity"] == "error");
    }

    private static async Task<string[]> FixesAsync(World world, string subject)
    {
        var output = (await world.Hosts.QueryAsync("swarmnet doctor --format json")).Output;
        if (!output.StartsWith('['))
            return [];
        var findings = JsonNode.Parse(output)!.AsArray()
            .Where(finding => (string?)finding!["Severity"] != "ok" && SubjectsOf(finding).Contains(subject, StringComparison.Ordinal))
            .ToArray();
        foreach (var finding in findings)
            world.Transcript.Add($"doctor: {finding!["What"]}: {finding["Why"]}: {finding["Fix"]}");
        return [.. findings.Select(finding => $"{finding!["Fix"]}")];
    }

    /// <summary>A failed deployment is one finding for its stack, whose cause names the service.</summary>
    private static string SubjectsOf(JsonNode finding) =>
        $"{finding["What"]} {((string?)finding["Check"] == "deployments" ? finding["Why"] : "")}";

    [GeneratedRegex(@"swarmnet(?: (?!(?:and|or|to|if|on|then)\b)[^\s,;""()]+)+")]
    private static partial Regex CommandPattern();

    [GeneratedRegex(@"\b[A-Z]{3,}\b")]
    private static partial Regex PlaceholderPattern();
}
