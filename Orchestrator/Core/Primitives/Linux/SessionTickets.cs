using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Orchestrator.Core.Primitives.Linux;

/// <summary>
/// OpenSSL issues two TLS 1.3 session tickets for each full handshake, although one suffices for resumption. .NET has
/// no setting for the number, and a configuration file would replace the host's TLS policy. OpenSSL's callback for
/// application data is the only public way to reach the contexts that .NET creates.
/// </summary>
[SupportedOSPlatform("linux")]
internal static unsafe class SessionTickets
{
    private const int ConnectionClass = 0; // CRYPTO_EX_INDEX_SSL
    private const nuint DefaultCount = 2;

    private static readonly Lazy<bool> Registration = new(() => NativeLibrary.TryLoad(LibSsl.Name, out _)
        && LibSsl.CRYPTO_get_ex_new_index(ConnectionClass, 0, 0, &OnNewConnection, 0, 0) >= 0);

    /// <summary>For the whole process, except for a certificate's first connection. Needs OpenSSL 3.</summary>
    public static void IssueOnlyOne() => _ = Registration.Value;

    /// <summary>Changes the context, because OpenSSL 3.2 and later copy its number after this call.</summary>
    [UnmanagedCallersOnly]
    private static void OnNewConnection(nint connection, nint data, nint allData, int index, nint number, nint pointer)
    {
        var context = LibSsl.SSL_get_SSL_CTX(connection);
        if (context != 0 && LibSsl.SSL_CTX_get_num_tickets(context) == DefaultCount)
            _ = LibSsl.SSL_CTX_set_num_tickets(context, 1);
    }
}
