using Orchestrator.Client.Commands.Recovery;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Credentials;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.CommandLine;

/// <summary>A command's only access to the host.</summary>
/// <remarks>The web UI runs commands in the daemon, so each default must deny files, variables and programs.</remarks>
public sealed record CliContext
{
    public required TextWriter Out { get; init; }

    public required TextWriter Error { get; init; }

    public bool OutIsTerminal { get; init; }

    public bool ErrorIsTerminal { get; init; }

    /// <summary>In columns and lines. Lazy, because the runtime loads the whole terminfo entry for it.</summary>
    public Func<(int Width, int Height)> TerminalSize { get; init; } = () => (80, 24);

    public Func<string, string?> Variable { get; init; } = _ => null;

    public string Folder { get; init; } = "/";

    public Func<string, byte[]> ReadFile { get; init; } = path =>
        throw new FileNotFoundException($"no such file: {path}");

    /// <summary>The only daemon that the command may reach; null lets <c>--host</c> choose one.</summary>
    public ApiAddress? FixedAddress { get; init; }

    /// <summary>The files are an <see cref="UploadedProject"/>, so no node has them.</summary>
    internal bool HasUploadedProject { get; init; }

    /// <summary>The command prints what its first change would do, and ends.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Receives the identity of a dry run's plan.</summary>
    public Action<string?> OnPlanned { get; init; } = _ => { };

    /// <summary>The identity that a stack's plan must have; null accepts any.</summary>
    public string? ExpectedPlan { get; init; }

    /// <summary>False inside the daemon, because the time and memory of a template have no bound.</summary>
    internal bool AllowsTemplates { get; init; } = true;

    /// <summary><c>user@host</c>, as ssh takes it.</summary>
    public Func<string> SshDestination { get; init; } = () => "USER@HOST";

    /// <summary>The user who runs the command, also through sudo; null if unknown.</summary>
    internal Func<string?> LoginName { get; init; } = () => null;

    internal Func<string, Stream> OpenFile { get; init; } = path =>
        throw new FileNotFoundException($"no such file: {path}");

    /// <summary>Takes the path, and whether an existing file may be replaced.</summary>
    internal Func<string, bool, OutputFile> CreateFile { get; private init; } = (path, _) =>
        throw new CliException(ExitCode.Failed, $"this command is not allowed to write files: {path}");

    /// <summary>Creates an empty, seekable file that disappears when it is closed.</summary>
    internal Func<Stream> CreateScratchFile { get; private init; } = () =>
        throw new CliException(ExitCode.Failed, "this command is not allowed to write files or use the local Docker");

    internal Func<DockerCall, Stream, CancellationToken, Task<int>> RunDocker { get; init; } = (_, _, _) =>
        throw new CliException(ExitCode.Failed, "this command is not allowed to run programs: docker");

    /// <inheritdoc cref="Git.RunAsync"/>
    internal Func<string, IEnumerable<string>, CancellationToken, Task<string?>> RunGit { get; init; } =
        (_, _, _) => Task.FromResult<string?>(null);

    /// <summary>Runs ssh with these arguments, and returns its standard input and output.</summary>
    internal Func<IReadOnlyList<string>, Stream> StartSsh { get; init; } = _ =>
        throw new CliException(ExitCode.Failed, "this command is not allowed to run programs: ssh");

    internal Func<Uri, CancellationToken, Task<byte[]>> Download { get; init; } = (_, _) =>
        throw new CliException(ExitCode.Failed, "this command is not allowed to download files");

    internal Func<string, PrivateFolder> OpenFolder { get; private init; } = path =>
        throw new CliException(ExitCode.Failed, $"this command is not allowed to use files: {path}");

    internal Func<string, bool> PathExists { get; init; } = _ => false;

    /// <summary>Like stat. Takes the path, and whether to follow a link. Returns null for a missing path.</summary>
    internal Func<string, bool, FileStat?> Stat { get; init; } = (_, _) => null;

    internal Func<string, string?> ReadLink { get; private init; } = _ => null;

    internal Func<string, bool> IsOnSharedFileSystem { get; init; } = _ => false;

    /// <summary>The names of a folder's entries; null if the path is not a folder.</summary>
    internal Func<string, IReadOnlyList<string>?> ListFolder { get; init; } = _ => null;

    internal Action<string> CreateFolder { get; private init; } = _ =>
        throw new UnauthorizedAccessException(
            "this command has no access to the host's files; check that the directory exists");

    /// <summary>Replaces a file that only its owner may read. Creates its directory if needed.</summary>
    public Action<string, byte[]> WriteSecretFile { get; init; } = (path, _) =>
        throw new UnauthorizedAccessException($"this command is not allowed to write files: {path}");

    /// <summary>Runs a credential helper. Takes its name, the action and the input.</summary>
    public Func<string, string, string, CancellationToken, Task<ProgramOutcome>> RunHelper { get; init; } =
        (name, _, _, _) =>
            throw new CliException(CommandLine.ExitCode.Failed, $"this command is not allowed to run programs: {name}");

    public Func<Stream> OpenInput { get; init; } = () => Stream.Null;

    public Func<Stream> OpenOutput { get; init; } = () => Stream.Null;

    public Func<Stream> OpenErrorOutput { get; init; } = () => Stream.Null;

    /// <summary>Prompts for input without echo. Returns null without a terminal.</summary>
    public Func<string, string?> ReadSecret { get; init; } = _ => null;

    internal SudoPasswords SudoPasswords { get; } = new();

    /// <summary>Opens a URL, which may contain a secret, in a browser. Returns false without a browser.</summary>
    public Func<string, bool> OpenInBrowser { get; init; } = _ => false;

    public Func<Task<IReadOnlyList<FindingDto>>> CheckHost { get; init; } = () =>
        Task.FromResult<IReadOnlyList<FindingDto>>([]);

    /// <summary>Commands that the executable adds, such as <c>daemon</c>; not enumerated unless needed.</summary>
    public IEnumerable<System.CommandLine.Command> HostCommands { get; init; } = [];

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Whether Ctrl-C and SIGTERM are turned into cancellation. Off in tests.</summary>
    public bool HandleSignals { get; init; }

    /// <summary>Whether a command may use the process's descriptors, files, ports and signals directly.</summary>
    internal bool OwnsProcess { get; private init; }

    public bool OutIsColoured => OutIsTerminal && ColourAllowed;

    public bool ErrorIsColoured => ErrorIsTerminal && ColourAllowed;

    private bool ColourAllowed => string.IsNullOrEmpty(Variable("NO_COLOR")) && !IsDumbTerminal;

    public bool IsDumbTerminal => Variable("TERM") is "dumb";

    public static CliContext OfProcess() => new CliContext
    {
        Out = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = false },
        // Console.Error would look up the locale's encoding first, which is unnecessary here.
        Error = TextWriter.Synchronized(new StreamWriter(Console.OpenStandardError()) { AutoFlush = true }),
        OutIsTerminal = !Console.IsOutputRedirected,
        ErrorIsTerminal = !Console.IsErrorRedirected,
        TerminalSize = () => (Size(() => Console.WindowWidth, 80), Size(() => Console.WindowHeight, 24)),
        Variable = Environment.GetEnvironmentVariable,
        Folder = Environment.CurrentDirectory,
        // For a directory, the runtime would report "access denied".
        ReadFile = path => Directory.Exists(path)
            ? throw new IOException($"{path} is a directory") : File.ReadAllBytes(path),
        WriteSecretFile = SecretFile.Write,
        RunHelper = (name, action, input, ct) =>
            CredentialHelper.RunAsync(name, action, input, TimeProvider.System, ct),
        RunDocker = LocalDocker.RunAsync,
        RunGit = Git.RunAsync,
        StartSsh = arguments => SshLogins.Shared.Start(arguments),
        Download = HttpDownload.GetAsync,
        OpenInput = Console.OpenStandardInput,
        OpenOutput = Console.OpenStandardOutput,
        OpenErrorOutput = Console.OpenStandardError,
        ReadSecret = SecretPrompt.Read,
        OpenInBrowser = Browser.Open,
        SshDestination = () => $"{Environment.UserName}@{Environment.MachineName}",
        LoginName = () => Environment.GetEnvironmentVariable("SUDO_USER") is [_, ..] user ? user : Environment.UserName,
        HandleSignals = true,
        OwnsProcess = true,
    }.WithHostPaths();

    /// <summary>Gives access to backup files, contexts and bind mount sources on the real file system.</summary>
    internal CliContext WithHostPaths() => this with
    {
        OpenFile = File.OpenRead,
        CreateFile = OutputFile.Create,
        CreateScratchFile = () => ScratchFile.CreateLarge(Variable("TMPDIR")),
        OpenFolder = path => new PrivateFolder(path),
        PathExists = Path.Exists,
        Stat = PortableFiles.Stat,
        ReadLink = path => new FileInfo(path).LinkTarget,
        IsOnSharedFileSystem = FileSystems.IsShared,
        ListFolder = path => Directory.Exists(path)
            ? [.. Directory.EnumerateFileSystemEntries(path).Select(entry => Path.GetFileName(entry))]
            : null,
        CreateFolder = path => Directory.CreateDirectory(path),
    };

    private static int Size(Func<int> query, int fallback)
    {
        try
        {
            var size = query();
            return size > 0 ? size : fallback;
        }
        catch (IOException)
        {
            return fallback;
        }
    }
}
