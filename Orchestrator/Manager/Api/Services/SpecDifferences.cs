using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Control.Secrets;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Compares two specs, using API field names. An explicit default equals an omitted value.</summary>
internal static class SpecDifferences
{
    private const string Variables = "TaskTemplate.ContainerSpec.Env";
    private const string Mounts = "TaskTemplate.ContainerSpec.Mounts";
    private const string LogOptions = "TaskTemplate.LogDriver.Options.";
    private const string HealthTest = "TaskTemplate.ContainerSpec.Healthcheck.Test";

    /// <summary>Lists that are compared as a whole, not item by item.</summary>
    private static readonly string[] Commands =
        ["TaskTemplate.ContainerSpec.Args", "TaskTemplate.ContainerSpec.Command", HealthTest];

    /// <param name="showsValues">otherwise a changed variable or command is only named</param>
    public static IReadOnlyList<SpecChangeDto> Between(
        StateSnapshot state, ServiceSpec before, ServiceSpec after, bool showsValues = false)
    {
        List<SpecChangeDto> changes =
        [
            .. FileDifferences.Between(state, before, after),
            .. PodDifferences.Between(state, before.Template, after.Template, showsValues),
        ];
        if (!Canonical.Same(before, after))
            Compare("", TreeOf(before), TreeOf(after), showsValues, changes);
        return [.. changes.OrderBy(change => change.Field, StringComparer.Ordinal)];
    }

    private static JsonNode? TreeOf(ServiceSpec spec)
    {
        var dto = ServiceSpecMapper.ToDto(SpecDefaults.Insert(ServiceFiles.WithoutReferences(spec)));
        dto.TaskTemplate!.Pod = null;
        if (spec is { MayFinish: true, Template.Restart: null or { Condition: null } })
            dto.TaskTemplate.RestartPolicy!.Condition = null; // stating "any" is a change for a possible setup step
        var tree = JsonSerializer.SerializeToNode(dto, WireJson.Default.ServiceSpecDto)!;
        // Kilobytes of base64 would hide the other changes.
        if (dto.TaskTemplate.ContainerSpec?.Privileges?.Seccomp?.Profile is { } profile)
            tree["TaskTemplate"]!["ContainerSpec"]!["Privileges"]!["Seccomp"]!["Profile"] =
                $"sha256:{Convert.ToHexStringLower(SHA256.HashData(profile))}";
        return tree;
    }

    private static void Compare(
        string field, JsonNode? before, JsonNode? after, bool showsValues, List<SpecChangeDto> changes)
    {
        if (JsonNode.DeepEquals(before, after))
            return;
        if ((before ?? after) is JsonObject && (after ?? before) is JsonObject)
            foreach (var name in Names(before).Union(Names(after)))
                Compare(
                    field.Length == 0 ? name : $"{field}.{name}", before?[name], after?[name], showsValues, changes);
        else if ((before ?? after) is JsonArray && (after ?? before) is JsonArray)
            CompareLists(field, Items(before), Items(after), showsValues, changes);
        else
            changes.Add(new SpecChangeDto { Field = field, Before = Shown(before), After = Shown(after) });

        string? Shown(JsonNode? node) => !showsValues && Text(node) is { } value ? Hide(field, value) : Text(node);
    }

    private static string Hide(string field, string value)
    {
        if (field.StartsWith(LogOptions, StringComparison.Ordinal))
            return DriverOptions.Hide(field[LogOptions.Length..], value);
        return field.Split("Labels.", 2) is [_, var label] ? CommandValues.Hide(label, value) : value;
    }

    private static void CompareLists(
        string field, string[] before, string[] after, bool showsValues, List<SpecChangeDto> changes)
    {
        string[] removed = [.. before.Except(after)];
        string[] added = [.. after.Except(before)];
        if (Commands.Contains(field) || (removed.Length == 0 && added.Length == 0))
            changes.Add(new SpecChangeDto { Field = field, Before = Joined(before), After = Joined(after) });
        else
        {
            changes.AddRange(removed.Select(item => new SpecChangeDto { Field = field, Before = Shown(item) }));
            changes.AddRange(added.Select(item => new SpecChangeDto { Field = field, After = Shown(item) }));
        }

        string Joined(string[] items) => string.Join(' ', (field, showsValues) switch
        {
            (HealthTest, false) => CommandValues.HideTest([.. items]),
            (_, false) when Commands.Contains(field) => CommandValues.Hide([.. items]),
            _ => items.Select(Shown),
        });

        string Shown(string item) => (field, showsValues) switch
        {
            (Variables, false) => VariableValues.Hide(item),
            (Mounts, false) => WithoutCredentials(item),
            _ => item,
        };
    }

    private static string WithoutCredentials(string mount)
    {
        var json = JsonNode.Parse(mount)!;
        DriverOptions.HideIn(json);
        // JSON escapes the angle brackets.
        return json.ToJsonString().Replace(@"\u003Chidden\u003E", HiddenValues.Placeholder, StringComparison.Ordinal);
    }

    private static IEnumerable<string> Names(JsonNode? node) =>
        node is JsonObject all ? all.Select(pair => pair.Key) : [];

    private static string[] Items(JsonNode? node) =>
        node is JsonArray all ? [.. all.Select(Text).OfType<string>()] : [];

    private static string? Text(JsonNode? node) => node?.GetValueKind() == JsonValueKind.String
        ? node.GetValue<string>()
        : node?.ToJsonString();
}
