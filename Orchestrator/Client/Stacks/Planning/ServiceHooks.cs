using System.Text.Encodings.Web;
using System.Text.Json;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads the hooks that run inside a service's container.</summary>
internal static class ServiceHooks
{
    public static IEnumerable<KeyValuePair<string, string>> PreStopLabels(Section service) =>
        SingleCommand(service, "pre_stop") is { } command
            ? [KeyValuePair.Create(PodOptions.PreStop.Label, command)]
            : [];

    /// <summary>An unsupported hook is only a warning, because deployed stacks may have any hook.</summary>
    /// <returns>the program and its arguments as a JSON array; null without a supported hook</returns>
    public static string? SingleCommand(Section service, string key)
    {
        var hooks = service.Sections(key).ToList();
        if (hooks.Count == 0)
            return null;
        if (hooks is not [var hook] || hook.Entries.Any(entry => entry.Key != "command"))
        {
            service.Warning(key, "has no effect: only one hook is supported, with no other key than command");
            return null;
        }
        if (ServiceContainer.CommandLine(hook, "command") is not { } words)
        {
            hook.Error("command is missing");
            return null;
        }
        var quoted = words.Select(
            word => $"\"{JsonEncodedText.Encode(word, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"");
        return $"[{string.Join(',', quoted)}]";
    }
}
