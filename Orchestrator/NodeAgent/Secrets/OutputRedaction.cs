using System.Text;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>Redacts secret environment variables from the line of output that a task's status quotes.</summary>
internal static class OutputRedaction
{
    /// <summary>If the line was not truncated, a shorter suffix of a secret at its start is a coincidence.</summary>
    private const int MinSuffixLength = 4;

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

    /// <summary>Redacts every line of every secret. The output may be truncated at its start, in the middle of a
    /// secret, so a secret's suffix is also redacted there.</summary>
    public static string Redact(string line, IEnumerable<string> secrets)
    {
        var mayBeTruncated = Encoding.UTF8.GetByteCount(line) >= OutputTail.MaxBytes / 2;
        var minSuffix = mayBeTruncated ? 1 : MinSuffixLength;
        line = line.TrimStart('\uFFFD'); // left by truncation within a UTF-8 sequence
        var isRedacted = new bool[line.Length];
        foreach (var secretLine in secrets.SelectMany(secret => secret.ReplaceLineEndings("\n")
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)))
        {
            for (var at = -1; (at = line.IndexOf(secretLine, at + 1, StringComparison.Ordinal)) >= 0;)
                Array.Fill(isRedacted, true, at, secretLine.Length);
            for (var length = minSuffix; length <= Math.Min(line.Length, secretLine.Length); length++)
                if (secretLine.AsSpan().EndsWith(line.AsSpan(0, length), StringComparison.Ordinal))
                    Array.Fill(isRedacted, true, 0, length);
        }
        var result = new StringBuilder();
        for (var at = 0; at < line.Length; at++)
            if (!isRedacted[at])
                result.Append(line[at]);
            else if (at == 0 || !isRedacted[at - 1])
                result.Append(HiddenValues.Placeholder);
        return result.ToString();
    }
}
