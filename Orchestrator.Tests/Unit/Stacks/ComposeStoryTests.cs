using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>
/// Files, and what comes of them. The first line has the Compose files that are named, profiles (<c>profile:debug</c>)
/// and the environment; each file follows behind its name, and at last what is said and planned.
/// </summary>
public sealed class ComposeStoryTests
{
    private const string FileStamp = "### ";
    private const string PlanMark = "### = ";
    private const string Folder = "/home/ann/shop";

    [TestCaseSource(nameof(Names))]
    public void A_story_is_planned_as_written(string name) => Stories.Check("compose", name, Play);

    private static IEnumerable<string> Names => Stories.Names("compose");

    private static string Play(string story)
    {
        var given = story[..story.IndexOf(PlanMark, StringComparison.Ordinal)];
        var parts = given.Split("\n" + FileStamp);
        var words = parts[0].Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var files = parts[1..].Select(part => part.Split('\n', 2))
            .ToDictionary(part => Path.GetFullPath(part[0], Folder), part => Encoding.UTF8.GetBytes(part[1] + "\n"));
        var said = new StringBuilder(given).Append(PlanMark).Append('\n');
        var variables = words.Where(word => word.Contains('=', StringComparison.Ordinal)).Select(word => word.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        try
        {
            Tell(said, StackPlanner.Plan(new ComposeInput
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
            said.AppendJoin('\n', e.Problems).Append('\n');
        }
        return said.ToString();
    }

    private static void Tell(StringBuilder said, StackPlan plan)
    {
        foreach (var warning in plan.Warnings)
            said.Append(warning).Append('\n');
        foreach (var network in plan.Networks)
            Tell(said, "", $"network {network.Name}", network.Request is null
                ? "external" : JsonSerializer.SerializeToNode(network.Request, WireJson.Default.NetworkCreateDto));
        foreach (var content in plan.Secrets.Concat(plan.Configs))
            said.Append(content.Name).Append(" = ")
                .Append(content.Request is null ? "external" : Encoding.UTF8.GetString(content.Request.Data!.Value.Span).Trim()).Append('\n');
        foreach (var service in plan.Services)
        {
            said.Append('\n').Append(service.Key).Append('\n');
            Tell(said, "  ", "", JsonSerializer.SerializeToNode(service.Spec, WireJson.Default.ServiceSpecDto));
        }
    }

    /// <summary>A line for each value that says something.</summary>
    private static void Tell(StringBuilder said, string indent, string path, JsonNode? node)
    {
        if (node is JsonObject map)
        {
            foreach (var (key, value) in map.Where(pair => pair.Key is not ("com.docker.stack.namespace" or "com.docker.stack.image" or "Name")))
                Tell(said, indent, key is "TaskTemplate" or "ContainerSpec" ? path : path.Length == 0 ? key : $"{path}.{key}", value);
        }
        else if (node is not null && node.ToJsonString() is var text && text is not ("0" or "\"\"" or "false" or "[]"))
        {
            said.Append(indent).Append(path).Append(" = ").Append(text.Replace("\\u0022", "\\\"", StringComparison.Ordinal)).Append('\n');
        }
    }
}
