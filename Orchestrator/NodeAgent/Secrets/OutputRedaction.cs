using System.Text;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>Keeps secret variables out of the line of output that a task's status quotes.</summary>
internal static class OutputRedaction
{
    /// <summary>The shortest end of a secret to hide at the start of a line that is too short to be cut.</summary>
    private const int MinFragment = 4;

    /// <param name="task">the assignment as it applies to this container</param>
    /// <param name="line">from <see cref="OutputTail"/></param>
    /// <returns>empty if the secrets are unavailable, as after a restart of the daemon</returns>
    public static async Task<string> RedactAsync(AgentContext agent, Assignment task, string line, CancellationToken ct)
    {
        var container = task.Template.Container;
        if (line.Length == 0 || !container.HasFileVariables())
            return line;
        try
        {
            var context = await ProbedCommand.ContextAsync(agent, task, ct);
            return Redact(line, agent.Files.ValuesToRedact(TemplateExpander.Expand(container, context), context));
        }
        catch (Exception e) when (e is RuntimeException or TemplateException)
        {
            return "";
        }
    }

    /// <summary>Replaces each line of each secret, and the end of one whose beginning was cut off.</summary>
    public static string Redact(string line, IEnumerable<string> secrets)
    {
        var mayBeCut = Encoding.UTF8.GetByteCount(line) >= OutputTail.MaxBytes / 2;
        var shortest = mayBeCut ? 1 : MinFragment; // in a complete line, a shorter match is a coincidence
        line = line.TrimStart('\uFFFD'); // the rest of a character that was cut
        var isHidden = new bool[line.Length];
        foreach (var part in secrets.SelectMany(secret => secret.ReplaceLineEndings("\n")
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)))
        {
            for (var at = -1; (at = line.IndexOf(part, at + 1, StringComparison.Ordinal)) >= 0;)
                Array.Fill(isHidden, true, at, part.Length);
            for (var length = shortest; length <= Math.Min(line.Length, part.Length); length++)
                if (part.AsSpan().EndsWith(line.AsSpan(0, length), StringComparison.Ordinal))
                    Array.Fill(isHidden, true, 0, length);
        }
        var shown = new StringBuilder();
        for (var at = 0; at < line.Length; at++)
            if (!isHidden[at])
                shown.Append(line[at]);
            else if (at == 0 || !isHidden[at - 1])
                shown.Append(HiddenValues.Placeholder);
        return shown.ToString();
    }
}
