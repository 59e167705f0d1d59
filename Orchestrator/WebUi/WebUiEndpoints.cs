using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Api;
using Orchestrator.Api.Contracts;
using Orchestrator.Api.Http;
using Orchestrator.Cli;
using Orchestrator.Cli.Client;
using Orchestrator.Model;

namespace Orchestrator.WebUi;

/// <summary>What the page has besides the API: what it may do, and the commands by which it changes things.</summary>
/// <param name="socketPath">of this daemon</param>
internal sealed class WebUiEndpoints(ApiContext api, string socketPath, TimeProvider time)
{
    /// <summary>Where commands find the files that come with them.</summary>
    private const string Folder = "/";

    /// <summary>Pieces of output; the command does not wait for who reads slowly.</summary>
    private const int MostUnread = 10_000;

    /// <summary>All that the page has a button for.</summary>
    private static readonly ImmutableArray<string> Commands =
    [
        "service scale", "service rollback", "service update", "service rm", "service promote", "service abort",
        "service run", "stack deploy", "stack diff", "stack rm", "node update", "node promote", "node demote",
        "node rm", "network rm", "secret rm", "config rm",
    ];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(PageGate.Session, DescribeAsync).AnswersAlways();
        routes.MapPost(PageGate.Session, DescribeAsync).AnswersAlways();
        routes.MapPost(PageGate.Run, RunAsync).AnswersAlways();
    }

    private Task DescribeAsync(HttpContext http)
    {
        var token = http.Features.GetRequiredFeature<PageToken>();
        return Respond.JsonAsync(http, new PageSessionDto
        {
            LooksOnly = token.LooksOnly, ExpiresAt = token.ExpiresAt, Node = api.Node.Engine.Hostname,
            Commands = token.LooksOnly ? [] : Commands,
        }, WireJson.Default.PageSessionDto);
    }

    /// <summary>By the command line's own code, so that the page and a terminal do the same and say the same.</summary>
    private async Task RunAsync(HttpContext http)
    {
        var request = await RequestBody.ReadAsync(http, WireJson.Default.CommandRequestDto);
        if (!Commands.Contains(string.Join(' ', request.Arguments.Take(2))))
            throw ApiException.Bad("Arguments: the page does not run this command");
        if (request.Arguments.Any(word => word is null))
            throw ApiException.Bad("Arguments: each has to be a text");
        var files = FilesOf(request);
        await Respond.BeginAsync(http, Respond.JsonType);
        var said = Channel.CreateBounded<CommandOutputDto>(
            new BoundedChannelOptions(MostUnread) { FullMode = BoundedChannelFullMode.DropOldest });
        var command = ExecuteAsync(
            [.. request.Arguments], ContextOf(files, said.Writer), said.Writer, http.RequestAborted);
        try
        {
            await foreach (var piece in said.Reader.ReadAllAsync(http.RequestAborted))
            {
                using var buffer = new PooledBuffer();
                Respond.Write(buffer, piece, WireJson.Default.CommandOutputDto);
                await http.Response.BodyWriter.WriteAsync(buffer.Written, http.RequestAborted);
            }
        }
        finally
        {
            await command; // it has told its failure by the channel, and ends when the client leaves
        }
    }

    private static async Task ExecuteAsync(
        string[] arguments, CliContext context, ChannelWriter<CommandOutputDto> said, CancellationToken ct)
    {
        try
        {
            var code = await CliApplication.RunAsync(arguments, [], context, ct);
            await context.Out.FlushAsync(ct);
            await context.Error.FlushAsync(ct);
            said.TryWrite(new CommandOutputDto { ExitCode = code });
            said.Complete();
        }
        catch (Exception exception)
        {
            said.Complete(exception);
        }
    }

    /// <summary>Content by full path.</summary>
    private static Dictionary<string, byte[]> FilesOf(CommandRequestDto request)
    {
        var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var (path, content) in request.Files ?? new Dictionary<string, byte[]>())
            if (content is null || path.Contains('\0', StringComparison.Ordinal)
                || !files.TryAdd(Path.GetFullPath(path, Folder), content))
                throw ApiException.Bad($"Files: '{path}' is no path, has no content or is given twice");
        return files;
    }

    /// <summary>Of this host the command sees the daemon's socket, and nothing else.</summary>
    private CliContext ContextOf(Dictionary<string, byte[]> files, ChannelWriter<CommandOutputDto> said) => new()
    {
        Out = new ChunkWriter(text => said.TryWrite(new CommandOutputDto { Out = text })),
        Error = new ChunkWriter(text => said.TryWrite(new CommandOutputDto { Error = text })),
        Folder = Folder,
        Variable = name => name == ApiAddress.Variable ? $"unix://{socketPath}" : null,
        ReadFile = path => files.TryGetValue(path, out var content)
            ? content
            : throw new FileNotFoundException($"{path[Folder.Length..]} is missing: add it to the files"),
        Clock = time,
    };
}
