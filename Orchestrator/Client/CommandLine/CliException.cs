namespace Orchestrator.Client.CommandLine;

/// <summary>The one way a command fails: what happened, where, and what to do about it.</summary>
/// <param name="exitCode">one of <see cref="CommandLine.ExitCode"/></param>
/// <param name="what">one sentence without a full stop</param>
/// <param name="where">the address, flag or object concerned; null when <paramref name="what"/> says it</param>
/// <param name="fix">a command or a hint that leads on; null when there is none</param>
public sealed class CliException(int exitCode, string what, string? where = null, string? fix = null) : Exception(what)
{
    public int ExitCode { get; } = exitCode;

    public string? Where { get; } = where;

    public string? Fix { get; } = fix;

    /// <summary>What the daemon answered; null when it is not about an answer.</summary>
    public int? Status { get; init; }

    /// <summary>The API error code; null unless this is an error response of the daemon.</summary>
    public string? Code { get; init; }

    /// <summary>The request failed in a way that a daemon restart or an election explains.</summary>
    public bool IsTransient { get; init; }

    /// <summary>The names of the services involved in a port conflict or a dependency cycle.</summary>
    public IReadOnlyList<string> ConflictsWith { get; init; } = [];

    public static CliException Usage(string what, string? where = null, string? fix = null) =>
        new(CommandLine.ExitCode.Usage, what, where, fix);

    public static CliException Transient(int exitCode, string what, string where, string? fix = null) =>
        new(exitCode, what, where, fix) { IsTransient = true };

    public void WriteTo(TextWriter error)
    {
        error.WriteLine($"Error: {Message}");
        WriteDetail(error, Where);
        WriteDetail(error, Fix);
    }

    private static void WriteDetail(TextWriter error, string? text)
    {
        if (string.IsNullOrEmpty(text))
            return;
        foreach (var line in text.Split('\n'))
            error.WriteLine($"  {line}");
    }
}
