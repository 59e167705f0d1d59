using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>An object as <c>get</c> shows it.</summary>
internal sealed record KubeRow(KubeName Name, string Id, DateTimeOffset CreatedAt)
{
    public const string None = "<none>";

    public string? Alias { get; init; }

    /// <summary>The task's name, if the pod is shown under another name.</summary>
    public string? TaskName { get; init; }

    public string Namespace { get; init; } = "";

    public IReadOnlyDictionary<string, string>? Labels { get; init; }

    /// <summary>Between NAME and AGE. All rows of a kind have the same headers.</summary>
    public IReadOnlyList<(string Header, string Text)> Cells { get; init; } = [];

    /// <summary>After AGE.</summary>
    public IReadOnlyList<(string Header, string Text)> WideCells { get; init; } = [];

    public JsonObject Spec { get; init; } = [];

    public JsonObject Status { get; init; } = [];

    /// <summary>The object's current error; null if there is none.</summary>
    public string? Problem { get; init; }

    public static string List(IEnumerable<string?> items) =>
        string.Join(',', items) is { Length: > 0 } text ? text : None;

    /// <summary>As kubectl writes it: <c>90s</c>, <c>5m3s</c>, <c>47h</c>, <c>2d5h</c>.</summary>
    public static string Age(TimeSpan age)
    {
        var seconds = (long)Math.Max(0, age.TotalSeconds);
        var (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86400);
        return seconds switch
        {
            < 120 => $"{seconds}s",
            _ when minutes < 10 => Pair(minutes, 'm', seconds % 60, 's'),
            _ when hours < 3 => $"{minutes}m",
            _ when hours < 8 => Pair(hours, 'h', minutes % 60, 'm'),
            _ when days < 2 => $"{hours}h",
            _ when days < 8 => Pair(days, 'd', hours % 24, 'h'),
            _ when days < 2 * 365 => $"{days}d",
            _ => Pair(days / 365, 'y', days % 365, 'd'),
        };

        static string Pair(long large, char unit, long small, char smallUnit) =>
            small == 0 ? $"{large}{unit}" : $"{large}{unit}{small}{smallUnit}";
    }

    /// <summary>A subset of the Kubernetes object, with its field names.</summary>
    public JsonObject ToJson() => new()
    {
        ["apiVersion"] = Name.Kind.Group.Length == 0 ? "v1" : $"{Name.Kind.Group}/v1",
        ["kind"] = Name.Kind.Name,
        ["metadata"] = new JsonObject
        {
            ["name"] = Name.Name,
            ["namespace"] = Namespace,
            ["uid"] = Id,
            ["creationTimestamp"] = CreatedAt.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z",
            ["labels"] = new JsonObject((Labels ?? ImmutableDictionary<string, string>.Empty)
                .Select(label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value))),
        },
        ["spec"] = Spec.DeepClone(),
        ["status"] = Status.DeepClone(),
    };
}
