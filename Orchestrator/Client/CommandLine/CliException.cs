namespace Orchestrator.Client.CommandLine;

/// <summary>The error of any failed command: a message, its context and a suggested fix.</summary>
/// <param name="message">one sentence without a full stop</param>
/// <param name="where">the address, flag or object concerned; null if <paramref name="message"/> names it</param>
/// <param name="fix">a suggested command or a hint; null if there is none</param>
public sealed class CliException(int exitCode, string message, string? where = null, string? fix = null)
    : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    public string? Where { get; } = where;

    public string? Fix { get; } = fix;

    /// <summary>The HTTP status; null unless the error comes from a response of the daemon.</summary>
    public int? Status { get; init; }

    /// <summary>The API error code; null unless this is an error response of the daemon.</summary>
    public string? Code { get; init; }

    /// <summary>The failure may be caused by a daemon restart or a leader election.</summary>
    public bool IsTransient { get; init; }

    /// <inheritdoc cref="ErrorDto.Causes"/>
    public IReadOnlyList<ErrorCauseDto>? Causes { get; init; }

    public static CliException Usage(string message, string? where = null, string? fix = null) =>
        new(CommandLine.ExitCode.Usage, message, where, fix);

    public static CliException Transient(int exitCode, string message, string where, string? fix = null) =>
        new(exitCode, message, where, fix) { IsTransient = true };

    /// <summary>The same message with another fix. The copy has no status or code, and is not transient.</summary>
    public CliException WithFix(string? newFix) => new(ExitCode, Message, Where, newFix);

    public void WriteTo(TextWriter error)
    {
        error.WriteLine($"Error: {Message}");
        string?[] details = [Where, Fix];
        foreach (var line in details.Where(text => !string.IsNullOrEmpty(text)).SelectMany(text => text!.Split('\n')))
            error.WriteLine($"  {line}");
    }
}
