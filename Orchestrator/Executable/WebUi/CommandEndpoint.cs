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

    /// <summary>The virtual working directory, which holds the uploaded files.</summary>
    private const string Folder = "/";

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
        var output = Channel.CreateBounded<CommandOutputDto>(
            new BoundedChannelOptions(MaxBufferedChunks) { FullMode = BoundedChannelFullMode.DropOldest });
        var connection = new CommandConnection(
            socketPath, WebUiAuthenticator.BearerToken(http), AuditRecorder.ClientOf(http));
        var ns = NamespacePrefix.Selected(http);
        var context = ContextOf(connection, FilesOf(request), output.Writer) with
        {
            Variable = name => name == GlobalOptions.NamespaceVariable ? ns : null,
        };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        var command = ExecuteAsync([.. request.Arguments], context, output.Writer, stop.Token);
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
            await command;
        }
    }

    private static async Task ExecuteAsync(
        string[] arguments, CliContext context, ChannelWriter<CommandOutputDto> output, CancellationToken ct)
    {
        try
        {
            var code = await CliApplication.RunAsync(arguments, [], context, ct);
            await context.Out.FlushAsync(CancellationToken.None);
            await context.Error.FlushAsync(CancellationToken.None);
            output.TryWrite(new CommandOutputDto { ExitCode = code });
        }
        finally
        {
            output.Complete();
        }
    }

    /// <summary>Content by full path.</summary>
    private static Dictionary<string, byte[]> FilesOf(CommandRequestDto request)
    {
        var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var (path, content) in request.Files ?? new Dictionary<string, byte[]>())
            if (content is null || path.Contains('\0', StringComparison.Ordinal)
                || !files.TryAdd(Path.GetFullPath(path, Folder), content))
                throw ApiException.Bad($"Files: '{path}' is not a valid path, has no content or is given twice");
        return files;
    }

    /// <summary>The defaults of <see cref="CliContext"/> deny the host's files, environment and programs.</summary>
    private CliContext ContextOf(
        CommandConnection connection, Dictionary<string, byte[]> files, ChannelWriter<CommandOutputDto> output) => new()
    {
        Out = new LineBufferedWriter(text => output.TryWrite(new CommandOutputDto { Out = text })),
        Error = new LineBufferedWriter(text => output.TryWrite(new CommandOutputDto { Error = text })),
        Folder = Folder,
        AllowsTemplates = false,
        FixedAddress = connection.Address,
        ReadFile = path => files.TryGetValue(Path.GetFullPath(path, Folder), out var content)
            ? content
            : throw new FileNotFoundException($"{path.TrimStart('/')} is missing: add it to the files"),
        Clock = time,
    };
}
