namespace Orchestrator.Manager.Api;

/// <summary>An error response: an HTTP status from 400 up, a message for the user and a code for programs.</summary>
/// <param name="code">one of <see cref="ErrorCodes"/>; null: the general code of the status</param>
public sealed class ApiException(int status, string message, string? code = null) : Exception(message)
{
    public int Status { get; } = status;

    public string Code { get; } = code ?? ErrorCodes.OfStatus(status);

    /// <inheritdoc cref="ErrorDto.ConflictsWith"/>
    public IReadOnlyList<string>? ConflictsWith { get; init; }

    /// <inheritdoc cref="ErrorDto.Causes"/>
    public IReadOnlyList<ErrorCauseDto>? Causes { get; init; }

    public ErrorDto ToDto() => new() { Message = Message, Code = Code, ConflictsWith = ConflictsWith, Causes = Causes };

    public static ApiException Bad(string message, string? code = null) =>
        new(StatusCodes.Status400BadRequest, message, code);

    public static ApiException Forbidden(string message, string? code = null) =>
        new(StatusCodes.Status403Forbidden, message, code);

    public static ApiException Missing(string message) => new(StatusCodes.Status404NotFound, message);

    public static ApiException Conflict(string message, string? code = null) =>
        new(StatusCodes.Status409Conflict, message, code);

    public static ApiException NotImplemented(string message) => new(StatusCodes.Status501NotImplemented, message);

    public static ApiException Unavailable(string message, string? code = null) =>
        new(StatusCodes.Status503ServiceUnavailable, message, code);

    /// <summary>Docker returns 500 here, and scripts match this exact message.</summary>
    public static ApiException OutOfSequence() =>
        new(StatusCodes.Status500InternalServerError, "update out of sequence", ErrorCodes.VersionConflict);
}
