using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Orchestrator.Core.Primitives.Linux;

#pragma warning disable IDE1006 // The names are those of the manual pages.

/// <summary>The functions of OpenSSL 3 that .NET does not expose. A host may have an older version.</summary>
[SupportedOSPlatform("linux")]
internal static unsafe partial class LibSsl
{
    public const string Name = "libssl.so.3";

    [LibraryImport("libcrypto.so.3")]
    public static partial int CRYPTO_get_ex_new_index(
        int objectClass, nint number, nint pointer,
        delegate* unmanaged<nint, nint, nint, int, nint, nint, void> onNew, nint onCopy, nint onFree);

    [LibraryImport(Name)]
    public static partial nint SSL_get_SSL_CTX(nint connection);

    [LibraryImport(Name)]
    public static partial nuint SSL_CTX_get_num_tickets(nint context);

    [LibraryImport(Name)]
    public static partial int SSL_CTX_set_num_tickets(nint context, nuint count);
}
