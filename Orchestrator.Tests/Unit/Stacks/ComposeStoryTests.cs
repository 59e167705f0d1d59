using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>
/// Golden tests of Compose planning. A scenario's first line lists the Compose files, profiles (<c>profile:debug</c>)
/// and environment variables. Then come the files, each after its name, and finally the expected messages and plan.
/// </summary>
public sealed class ComposeStoryTests
{
    private const string FileStamp = "### ";
    private const string PlanMark = "### = ";
    private const string Folder = "/home/ann/shop";

    [TestCaseSource(nameof(Names))]
    public void A_Compose_scenario_matches_its_golden_plan(string name) => Stories.Check("compose", name, Play);

    private static IEnumerable<string> Names => Stories.Names("compose");

    private static string Play(string story)
    {
        var given = story[..story.IndexOf(PlanMark, StringComparison.Ordinal)];
        var parts = given.Split("\n" + FileStamp);
        var words = parts[0].Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var files = parts[1..].Select(part => part.Split('\n', 2))
            .ToDictionary(part => Path.GetFullPath(part[0], Folder), part => Encoding.UTF8.GetBytes(part[1] + "\n"));
        var sb = new StringBuilder(given).Append(PlanMark).Append('\n');
        var variables = words.Where(word => word.Contains('=', StringComparison.Ordinal)).Select(word => word.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        try
        {
            Print(sb, StackPlanner.Plan(new ComposeInput
            {
                Name = "shop",
                Files = [.. words.Where(word => word.EndsWith(".yml", StringComparison.Ordinal))],
                Profiles = [.. words.Where(word => word.StartsWith("profile:", StringComparison.Ordinal)).Select(word => word[8..])],
                Folder = Folder,
                Home = "/home/ann",
                Variable = variables.GetValueOrDefault,
                ReadFile = path => files.GetValueOrDefault(path),
            }));
        }
        catch (ComposeException e)
        {
            sb.AppendJoin('\n', e.Problems).Append('\n');
        }
        return sb.ToString();
    }

    private static void Print(StringBuilder sb, StackPlan plan)
    {
        foreach (var warning in plan.Warnings)
            sb.Append(warning).Append('\n');
        foreach (var network in plan.Networks)
            Print(sb, "", $"network {network.Name}", network.Spec is null
                ? "external" : JsonSerializer.SerializeToNode(network.Spec, WireJson.Default.NetworkCreateDto));
        foreach (var content in plan.Secrets.Concat(plan.Configs))
            sb.Append(content.Name).Append(" = ")
                .Append(content.Request is null ? "external" : Encoding.UTF8.GetString(content.Request.Data!.Value.Span).Trim()).Append('\n');
        foreach (var service in plan.Services)
        {
            sb.Append('\n').Append(service.Key).Append('\n');
            Print(sb, "  ", "", JsonSerializer.SerializeToNode(service.Spec, WireJson.Default.ServiceSpecDto));
        }
    }

    /// <summary>Prints one line for each non-default value.</summary>
    private static void Print(StringBuilder sb, string indent, string path, JsonNode? node)
    {
        if (node is JsonObject map)
        {
            foreach (var (key, value) in map.Where(pair => pair.Key is not ("com.docker.stack.namespace" or "com.docker.stack.image" or "Name")))
                Print(sb, indent, key is "TaskTemplate" or "ContainerSpec" ? path : path.Length == 0 ? key : $"{path}.{key}", value);
        }
        else if (node is not null && node.ToJsonString() is var text && text is not ("0" or "\"\"" or "false" or "[]"))
        {
            sb.Append(indent).Append(path).Append(" = ").Append(text.Replace("\\u0022", "\\\"", StringComparison.Ordinal)).Append('\n');
        }
    }
}
