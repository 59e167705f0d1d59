using System.Text.RegularExpressions;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Applies <see cref="CommandValues"/> to <see cref="StackSource.Redacted"/> when it is read, which covers the
/// files that any client has stored. Pure.</summary>
/// <remarks>No YAML parser is needed: clients write block style, indent by two, and put each scalar on one line.
/// </remarks>
internal static partial class SourceCommands
{
    private const string Hidden = HiddenValues.Placeholder;

    public static string Hide(string text)
    {
        var lines = text.Split('\n');
        List<string> path = [];
        Stack<int> indents = [];
        for (var index = 0; index < lines.Length; index++)
        {
            var parts = Line().Match(lines[index]).Groups;
            var (indent, key, value) = (parts["indent"].Length, parts["key"], parts["value"]);
            while (indents.TryPeek(out var last) && last >= indent)
            {
                indents.Pop();
                path.RemoveAt(path.Count - 1);
            }
            if (key.Success)
            {
                indents.Push(indent);
                path.Add(key.Value.Trim('"'));
            }
            lines[index] = lines[index][..value.Index] + Shown(path, value.Value);
        }
        return string.Join('\n', lines);
    }

    /// <param name="path">the keys that lead to the scalar, without the positions in lists</param>
    /// <param name="scalar">as written, with its quotes</param>
    private static string Shown(List<string> path, string scalar)
    {
        var text = scalar is ['"', .. var quoted, '"'] ? quoted : scalar;
        if (path is [.., "labels"] && text.Split('=', 2) is [var label, var value] && CommandValues.IsHidden(label))
            return Harmless().IsMatch(value) ? scalar : $"\"{label}={Hidden}\"";
        var staysVisible = !HoldsCommand(path) || scalar is "null" or "[]" or "{}" || Harmless().IsMatch(text)
            || (path is [.., "test"] && text is "CMD" or "CMD-SHELL" or "NONE");
        return staysVisible ? scalar : $"\"{Hidden}\"";
    }

    private static bool HoldsCommand(List<string> path) => path switch
    {
        // Compose files
        ["services", _, "command" or "entrypoint"] or ["services", _, "healthcheck", "test"] => true,
        ["services", _, "pre_start" or "post_start" or "pre_stop", "command"] => true,
        [.., "x-swarmnet-backup", "command" or "restore-command"] => true,
        // Manifests. Probes and hooks have the same handlers.
        [.., "containers" or "initContainers" or "ephemeralContainers", "command" or "args"] => true,
        [.., "exec", "command"] or [.., "httpGet", "path"] or [.., "httpHeaders", "value"] => true,
        [.., "swarmnet.backup.command" or "swarmnet.backup.restore-command"] => true,
        // Labels and annotations
        [.., var label] => CommandValues.IsHidden(label),
        [] => false,
    };

    /// <summary>Matches every line. The dashes of list items count as indentation.</summary>
    [GeneratedRegex("""^(?<indent>(?:  |- )*)(?:(?<key>"(?:[^"\\]|\\.)*"|[^" ][^ ]*):(?: |\z))?(?<value>.*)""")]
    private static partial Regex Line();

    /// <summary>Nothing, or a plain reference to a variable.</summary>
    [GeneratedRegex(@"^(\$\{\w+\})?\z")]
    private static partial Regex Harmless();
}
