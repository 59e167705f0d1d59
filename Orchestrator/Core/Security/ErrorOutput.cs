using System.Text.RegularExpressions;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.Security;

/// <summary>Hides the part of a task's error that comes from its program or repeats its command. Pure.</summary>
/// <remarks>That part follows a fixed phrase that states the cause, and everything after the phrase is hidden. So this
/// also works on a text that includes an error, such as an update's message, whichever release has stored it. An error
/// that quotes output or a command must use one of these phrases.</remarks>
public static partial class ErrorOutput
{
    private const string Hidden = HiddenValues.Placeholder;

    public static string Hide(string text)
    {
        if (Cause().Match(text) is { Success: true } cause)
        {
            var end = cause.Index + cause.Length;
            text = text[..end] + Hidden + (cause.Groups["start"].Success ? SystemError().Match(text, end).Value : "");
        }
        return ProbedPath().Replace(text, "${origin}" + Hidden);
    }

    public static ImmutableSortedDictionary<string, string> Hide(IReadOnlyDictionary<string, string> attributes) =>
        attributes.ToImmutableSortedDictionary(pair => pair.Key, pair => Hide(pair.Value), StringComparer.Ordinal);

    [GeneratedRegex("""
        unhealthy\ container:\x20
        | the\ probe\ command\ (?:exited\ with\ code|timed\ out\ after)\ [^:]+:\x20
        | probe\ could\ not\ be\ run:\x20
        | the\ command's\ standard\ error\ ends\ with:\x20
        | init\ container\ \S+\ failed:\ exit\ code\ \w+
          (?>(?::\ out\ of\ memory|:\ one\ of\ its\ processes\ was\ killed\ for\ lack\ of\ memory)?):\x20
        | (?<start>
            the\ runtime\ did\ not\ start\ the\ container:\x20
            # Docker's engine passes on the errors of the OCI runtime, which gets the command, after these phrases.
            | failed\ to\ create\ (?:task\ for\ container|shim\ task|shim):\x20 | OCI\ runtime\ \w+\ failed:\x20
            # The process runtime. The other programs are swarmnet's own tools.
            | no\ such\ program:\x20 | (?<=^|:\x20)cannot\ start\ (?!(?:lego|restic|cp):\x20)
          )
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Cause();

    /// <summary>Why a program cannot start. These fixed texts reveal nothing of its command.</summary>
    [GeneratedRegex(
        @": (?:executable file not found in \$PATH|[Nn]o such file or directory|[Pp]ermission denied"
        + "|[Ee]xec format error)")]
    private static partial Regex SystemError();

    /// <summary>Older agents name the path of an HTTP probe.</summary>
    [GeneratedRegex(@"(?<origin>: GET https?://[^/\s]+/)\S+?(?=:?(?:\s|$))")]
    private static partial Regex ProbedPath();
}
