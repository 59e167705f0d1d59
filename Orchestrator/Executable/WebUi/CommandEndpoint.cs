using System.Collections.Concurrent;
using System.Threading.Channels;
using DotNext.Buffers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Client.CommandLine;
using Orchestrator.Contracts;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

/// <summary>Runs a CLI command in the daemon, so that the web UI and a terminal behave alike. The API authorizes each
/// of the command's requests.</summary>
/// <param name="socketPath">this daemon's API socket</param>
internal sealed class CommandEndpoint(string socketPath, TimeProvider time)
{
    public const string Kind = "command";

    /// <summary>Older output is dropped beyond this: a command does not wait for a slow client.</summary>
    private const int MaxBufferedChunks = 10_000;

    private const int MaxRunningPerCaller = 16;

    private readonly ConcurrentDictionary<string, int> _running = new(StringComparer.Ordinal);

    public void Map(IEndpointRouteBuilder routes) => routes
        .Map("/run", http => HttpMethods.IsPost(http.Request.Method)
            ? LimitAsync(http)
            : ApiApplication.NotFoundAsync(http))
        .SkipsReadBarrier().Requires(Verb.Create, Kind);

    private async Task LimitAsync(HttpContext http)
    {
        var caller = Caller.Of(http).Name;
        try
        {
            if (_running.AddOrUpdate(caller, 1, static (_, count) => count + 1) > MaxRunningPerCaller)
                throw new ApiException(StatusCodes.Status429TooManyRequests,
                    $"{MaxRunningPerCaller} of your commands are still running: wait for one to finish");
            await RunAsync(http);
        }
        finally
        {
            _running.AddOrUpdate(caller, 0, static (_, count) => count - 1);
            _running.TryRemove(KeyValuePair.Create(caller, 0));
        }
    }

    private async Task RunAsync(HttpContext http)
    {
        var request = await RequestBody.ReadAsync(http, WireJson.Default.CommandRequestDto);
        if (request.Arguments.Any(argument => argument is null))
            throw ApiException.Bad("Arguments: each argument must be a string");
        var connection = new CommandConnection(
            socketPath, WebUiAuthenticator.BearerToken(http), AuditRecorder.ClientOf(http));
        var command = new WebUiCommandRun(
            [.. request.Arguments], new UploadedProject(FilesOf(request)), connection.Address,
            NamespacePrefix.Selected(http), time);
        if (request.Plan is { } shown && await command.PlanAsync(_ => { }, http.RequestAborted) is var now
            && now.Plan != shown)
            throw ApiException.Conflict("the plan has changed since its preview", ErrorCodes.DeploymentOutdated);
        var output = Channel.CreateBounded<CommandOutputDto>(
            new BoundedChannelOptions(MaxBufferedChunks) { FullMode = BoundedChannelFullMode.DropOldest });
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        var running = output.Writer.CompleteAfterAsync(ExecuteAsync());
        try
        {
            // A denial before the first output becomes the response's status. A later one is the command's error.
            await output.Reader.WaitToReadAsync(stop.Token);
            // Only a web UI token gets this message. A signed-in user sees the API's own, which names the permission.
            if (connection.WasDenied && !http.IsFromUser())
                throw ApiException.Bad("Arguments: this command is not available in the web UI");
            await Respond.BeginAsync(http, Respond.JsonType);
            await foreach (var chunk in output.Reader.ReadAllAsync(stop.Token))
            {
                using var buffer = new PoolingArrayBufferWriter<byte>();
                Respond.Write(buffer, chunk, WireJson.Default.CommandOutputDto);
                await http.Response.BodyWriter.WriteAsync(buffer.WrittenMemory, stop.Token);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }

        async Task ExecuteAsync() =>
            Write(await (request.DryRun ? command.PlanAsync(Write, stop.Token) : command.RunAsync(Write, stop.Token)));

        void Write(CommandOutputDto chunk) => output.Writer.TryWrite(chunk);
    }

    /// <summary>Content by full path.</summary>
    private static Dictionary<string, byte[]> FilesOf(CommandRequestDto request)
    {
        var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var (path, content) in request.Files ?? new Dictionary<string, byte[]>())
            if (content is null || path.Contains('\0', StringComparison.Ordinal)
                || !files.TryAdd(UploadedProject.FullPath(path), content))
                throw ApiException.Bad($"Files: '{path}' is not a valid path, has no content or is given twice");
        return files;
    }
}
