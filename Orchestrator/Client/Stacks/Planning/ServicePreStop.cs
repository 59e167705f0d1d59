using System.Text.Encodings.Web;
using System.Text.Json;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

internal static class ServicePreStop
{
    private const string Key = "pre_stop";

    /// <summary>An unsupported hook is only a warning, because version 0.2 deploys files with any hook.</summary>
    public static IEnumerable<KeyValuePair<string, string>> Labels(Section service)
    {
        var hooks = service.Sections(Key).ToList();
        if (hooks.Count == 0)
            return [];
        if (hooks is not [var hook] || hook.Entries.Any(entry => entry.Key != "command"))
        {
            service.Warning(Key, "has no effect: only one hook is supported, with no other key than command");
            return [];
        }
        if (ServiceContainer.CommandLine(hook, "command") is not { } words)
        {
            hook.Error("command is missing");
            return [];
        }
        var quoted = words.Select(
            word => $"\"{JsonEncodedText.Encode(word, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"");
        return [KeyValuePair.Create(PodOptions.PreStop.Label, $"[{string.Join(',', quoted)}]")];
    }
}
