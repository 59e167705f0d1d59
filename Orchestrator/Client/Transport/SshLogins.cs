using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.Transport;

/// <summary>
/// Starts ssh so that all connections of this process to one host share one login (ControlMaster). Firewalls rate-limit
/// logins, and password prompts would overlap. The master connection closes when the process exits, so the next command
/// sees changes to the account's groups and keys.
/// </summary>
internal sealed class SshLogins
{
    /// <summary>macOS limits a socket path to 103 characters, and ssh appends 17 while it binds the socket.</summary>
    private const int MaxFolderLength = 80;

    /// <summary>
    /// Arguments: the control socket, the PID of the ssh that is opening the master connection (either may be empty),
    /// and the arguments of ssh. A ControlPath in the user's configuration takes precedence. The script ignores Ctrl-C,
    /// which reaches the whole process group, because <c>swarmnet exec</c> must forward it over the connection.
    /// <c>ssh -G</c> prints the effective configuration: always "controlmaster", but "controlpath" only if one is set.
    /// ssh sends no keepalive by default, so a stream would wait for a dead host indefinitely.
    /// </summary>
    private const string Launcher = """
        trap '' INT QUIT
        socket=$1 first=$2
        shift 2
        case $([ -z "$socket" ] || ssh -G "$@" 2>/dev/null </dev/null) in
          *'controlpath '*) ;;
          *'controlmaster '*)
            while [ ! -S "$socket" ] && kill -0 "$first" 2>/dev/null; do sleep 0.05; done
            set -- -S "$socket" -o ControlMaster=auto -o ControlPersist=60 "$@" ;;
        esac
        exec ssh -o ServerAliveInterval=15 -o ServerAliveCountMax=4 "$@"
        """;

    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Login> _logins = new(StringComparer.Ordinal);
    private string? _folder;

    public static SshLogins Shared { get; } = new();

    /// <param name="arguments">with <c>--</c> before the host</param>
    public Stream Start(IReadOnlyList<string> arguments)
    {
        lock (_lock)
        {
            var key = SshAddress.AccountOf(arguments);
            var login = _logins.GetValueOrDefault(key) ?? new Login(NextSocket(), Master: null);
            var masterPid = login.Master is { IsRunning: true } running ? $"{running.ProcessId}" : "";
            var start =
                ChildProcess.Piped("/bin/sh", ["-c", Launcher, "sh", login.ControlPath, masterPid, .. arguments]);
            if (arguments.Contains(SshAddress.NoPrompts)) // a jump host's ssh inherits variables, but no options
                (start.Environment["SSH_ASKPASS"], start.Environment["SSH_ASKPASS_REQUIRE"]) = ("false", "force");
            var stream = new SshStream(ChildProcess.Start(start), carriesHttp: arguments[^1] == SshAddress.DialCommand);
            _logins[key] = masterPid.Length > 0 ? login : login with { Master = stream };
            return stream;
        }
    }

    /// <returns>a control socket path; empty if there is no usable temporary directory</returns>
    private string NextSocket() => FileErrors.OrElse(() =>
    {
        if (_folder is null)
        {
            _folder = Directory.CreateTempSubdirectory("swarmnet-ssh-").FullName;
            AppDomain.CurrentDomain.ProcessExit += (_, _) => Close(_folder);
        }
        var isUsable = _folder.Length <= MaxFolderLength && !_folder.AsSpan().ContainsAny('%', '$');
        return isUsable ? Path.Join(_folder, $"{_logins.Count}") : "";
    }, fallback: "");

    private static void Close(string folder)
    {
        try
        {
            foreach (var socket in Directory.GetFiles(folder))
            {
                using var ssh = ChildProcess.Start(
                    ChildProcess.Piped("ssh", ["-F", "/dev/null", "-S", socket, "-O", "exit", "host"]));
                ssh.CaptureAsync("", ExitTimeout, TimeProvider.System, CancellationToken.None).GetAwaiter().GetResult();
            }
            Directory.Delete(folder, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            // The master connection closes by itself after one idle minute (ControlPersist).
        }
    }

    private sealed record Login(string ControlPath, SshStream? Master);
}
