using System.Globalization;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Logs;

internal static class LogRequestReader
{
    /// <exception cref="ApiException">an argument is invalid; the message matches Docker's</exception>
    public static LogOptions Options(HttpContext http)
    {
        var options = new LogOptions
        {
            Stdout = http.Flag("stdout"),
            Stderr = http.Flag("stderr"),
            Follow = http.Flag("follow"),
            Since = Since(http.Argument("since")),
            Tail = Tail(http.Argument("tail")),
            Container = http.Argument(ContainerChoice.Parameter),
            AllContainers = http.Flag("all-containers"),
        };
        if (options is { AllContainers: true, Container.Length: > 0 })
            throw ApiException.Bad("container and all-containers are mutually exclusive");
        return options.Stdout || options.Stderr
            ? options
            : throw Failed("Bad parameters: you must choose at least one stream");
    }

    private static int Tail(string text)
    {
        if (text is "" or "all")
            return -1;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var lines)
            ? lines
            : throw Failed("tail value must be a positive integer or \"all\"");
    }

    /// <summary>0 or empty means no limit.</summary>
    private static DateTimeOffset? Since(string text) => text is "" or "0"
        ? null
        : QueryArguments.ParseUnixTime(text)
            ?? throw Failed($"invalid value for since: '{text}' is not a Unix timestamp in seconds");

    /// <summary>Docker returns 500 for these errors.</summary>
    private static ApiException Failed(string message) => new(StatusCodes.Status500InternalServerError, message);
}
