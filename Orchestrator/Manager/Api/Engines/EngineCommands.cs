using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Applies <see cref="CommandValues"/> to an engine's responses.</summary>
internal static class EngineCommands
{
    private const string Hidden = HiddenValues.Placeholder;

    /// <summary>For the callers who do not get the variables of containers.</summary>
    public static bool AreHidden(HttpContext http) =>
        RawConnection.KindOf(http) == ApiSocketKind.ReadOnlyTask || VariableValues.AreHiddenInEngines(http);

    public static void HideInInspected(JsonNode container)
    {
        var config = container.Field("Config");
        HideText(container, "Path");
        HideWords(container, "Args", CommandValues.Hide);
        HideWords(config, "Entrypoint", CommandValues.Hide);
        HideWords(config, "Cmd", CommandValues.Hide);
        HideWords(config.Field("Healthcheck"), "Test", CommandValues.HideTest);
        HideLabels(config.Field("Labels"));
        HideText(container.Field("State"), "Error");
        foreach (var check in container.Field("State").Field("Health").Field("Log").Items())
            HideText(check, "Output");
    }

    public static void HideInListed(JsonNode container)
    {
        HideText(container, "Command");
        HideLabels(container.Field("Labels"));
    }

    /// <summary>The error of a failed start quotes the command.</summary>
    public static void HideInWait(JsonNode? result) => HideText(result.Field("Error"), "Message");

    /// <summary>Health checks, probes and hooks run as execs.</summary>
    public static void HideInExec(JsonNode exec)
    {
        HideText(exec.Field("ProcessConfig"), "entrypoint");
        HideWords(exec.Field("ProcessConfig"), "arguments", CommandValues.Hide);
    }

    /// <summary>The attributes of a container's event include its labels.</summary>
    public static void HideInEvent(JsonNode engineEvent)
    {
        HideExecAction(engineEvent);
        HideLabels(engineEvent.Field("Actor").Field("Attributes"));
    }

    /// <summary>The action of an exec's event ends with its command line.</summary>
    public static void HideExecAction(JsonNode engineEvent)
    {
        foreach (var name in (ReadOnlySpan<string>)["Action", "status"])
            if (engineEvent.Text(name).Split(": ", 2) is [("exec_create" or "exec_start") and var action, _])
                engineEvent.AsObject().Set(name, $"{action}: {Hidden}");
    }

    /// <summary>With the default arguments of ps, the last column is the command line. Its first word stays, because
    /// it names a program that runs.</summary>
    public static void HideInProcesses(JsonNode top)
    {
        foreach (var row in top.Field("Processes").Items().OfType<JsonArray>())
            if (row is [.., var line] && line.Text().Split(' ', 2) is [var program, _])
                row[^1] = $"{program} {Hidden}";
    }

    /// <param name="body">of a request that creates a container</param>
    /// <exception cref="ApiException">a command has the placeholder</exception>
    public static void RejectHidden(JsonObject body)
    {
        // The engine accepts a list or a single string.
        foreach (var name in (ReadOnlySpan<string>)["Entrypoint", "Cmd"])
            CommandValues.RejectHidden(name, [body.Text(name), .. body.Texts(name)]);
        CommandValues.RejectHidden("Healthcheck.Test", body.Field("Healthcheck").Texts("Test"));
        CommandValues.RejectHidden(body.Map("Labels"), stored: null);
    }

    private static void HideText(JsonNode? owner, string name)
    {
        if (owner is JsonObject fields && fields.Text(name).Length > 0)
            fields.Set(name, Hidden);
    }

    private static void HideWords(
        JsonNode? owner, string name, Func<ImmutableArray<string>, ImmutableArray<string>> hide)
    {
        if (owner is JsonObject fields && fields.Field(name) is JsonArray)
            fields.Set(name, hide(fields.Texts(name)).ToJson());
    }

    private static void HideLabels(JsonNode? labels)
    {
        foreach (var (label, value) in labels.Members().Where(member => CommandValues.IsHidden(member.Key)))
            labels![label] = CommandValues.Hide(label, value.Text());
    }
}
