using System.Text.Json.Nodes;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Redacts from Docker's responses the secrets in a container's <see cref="HiddenValues"/> label.</summary>
internal static class SecretRedaction
{
    private const string Hidden = HiddenValues.Placeholder;

    public static bool Applies(JsonNode? container) => LabelOf(container).Length > 0;

    public static void RedactInspected(JsonNode container)
    {
        if (!Applies(container))
            return;
        var (config, hidden) = (container.Field("Config"), HiddenValues.Parse(LabelOf(container)));
        var names = hidden.Variables.ToHashSet(StringComparer.Ordinal);
        Replace(config.Field("Env"), (text, _) =>
            names.TryGetValue(text.Split('=')[0], out var name) ? $"{name}={Hidden}" : null);
        Replace(config.Field("Entrypoint"), (_, index) => hidden.Command.Contains(index) ? Hidden : null);
        Replace(config.Field("Cmd"), (_, index) => hidden.Args.Contains(index) ? Hidden : null);
        foreach (var check in container.Field("State").Field("Health").Field("Log").Items().OfType<JsonObject>())
            if (check.Text("Output").Length > 0)
                check.Set("Output", Hidden);
        // Path and Args repeat the command line. The program never contains a secret.
        ImmutableArray<string> commandLine = [.. config.Texts("Entrypoint"), .. config.Texts("Cmd")];
        if (HasArguments(hidden) && container is JsonObject fields)
            fields.Set("Args", commandLine.TakeLast(container.Texts("Args").Length).ToJson());
    }

    /// <summary>A container in a list, which has its command line as one string.</summary>
    public static void RedactListed(JsonNode container)
    {
        if (container.Field("Labels").Text(HiddenValues.Label) is { Length: > 0 } label
            && HasArguments(HiddenValues.Parse(label)))
            container.AsObject().Set("Command", $"{container.Text("Command").Split(' ')[0]} {Hidden}");
    }

    public static void RedactExec(JsonNode exec, JsonNode? container)
    {
        if (container is null || HiddenValues.Parse(LabelOf(container)).InProbes)
            Replace(exec.Field("ProcessConfig").Field("arguments"), (_, _) => Hidden);
    }

    /// <summary>The attributes of an event include the container's labels.</summary>
    public static void RedactEvent(JsonNode engineEvent)
    {
        if (engineEvent.Field("Actor").Field("Attributes").Text(HiddenValues.Label) is { Length: > 0 } label
            && HiddenValues.Parse(label).InProbes)
            EngineCommands.HideExecAction(engineEvent);
    }

    private static string LabelOf(JsonNode? container) =>
        container.Field("Config").Field("Labels").Text(HiddenValues.Label);

    private static bool HasArguments(HiddenValues hidden) => !hidden.Command.IsEmpty || !hidden.Args.IsEmpty;

    /// <param name="replacement">returns null for an item that stays</param>
    private static void Replace(JsonNode? array, Func<string, int, string?> replacement)
    {
        if (array is JsonArray items)
            for (var index = 0; index < items.Count; index++)
                if (replacement(items[index].Text(), index) is { } text)
                    items[index] = text;
    }
}
