using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Networks.Linux;

/// <summary>
/// Makes sockets and starts programs in a network namespace: they belong to the one of the thread that makes them, and
/// that thread is good for nothing else afterwards.
/// </summary>
internal static class NamespaceThread
{
    /// <summary>With less than 128 KB left a task would be run by another thread.</summary>
    private const int StackBytes = 256 * 1024;

    private const int NetlinkFamily = 16;
    private const int Ipv6Family = 10;
    private const int Icmp = 1;

    /// <param name="space">path of the namespace; empty: our own</param>
    /// <param name="work">must be short</param>
    /// <exception cref="NetworkException">the namespace cannot be entered, or of the work</exception>
    internal static void Run(string space, Action work)
    {
        if (space.Length == 0)
        {
            work();
            return;
        }
        // A task keeps what is thrown in it; what a bare thread does not catch ends the daemon.
        var there = new Task(() =>
        {
            using var handle = File.OpenHandle(space);
            if (LibC.setns(handle, LibC.CLONE_NEWNET) != 0)
                throw new Win32Exception();
            work();
        });
        var thread = new Thread(() => there.RunSynchronously(TaskScheduler.Default), StackBytes);
        thread.Start();
        thread.Join();
        try
        {
            there.GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ExternalException)
        {
            throw new NetworkException($"operation failed in network namespace {space}: {e.Message}", e);
        }
    }

    /// <summary>
    /// A socket there, to be bound on any thread. What .NET starts for its first socket would inherit the namespace of
    /// the thread that makes it, and take all later sockets there: so only the kernel is asked.
    /// </summary>
    /// <param name="type">a raw one is for ICMP</param>
    /// <exception cref="NetworkException">it cannot be had there</exception>
    internal static Socket OpenSocket(string space, SocketType type) => new(
        new SafeSocketHandle(Open(space, LibC.AF_INET, type, type == SocketType.Raw ? Icmp : 0), ownsHandle: true));

    /// <summary>A socket in that namespace that sends packets with their IP header, and receives nothing.</summary>
    internal static Socket OpenRawIp(string space, AddressFamily family)
    {
        var domain = family == AddressFamily.InterNetwork ? LibC.AF_INET : Ipv6Family;
        return new(new SafeSocketHandle(Open(space, domain, SocketType.Raw, (int)ProtocolType.Raw), ownsHandle: true));
    }

    /// <summary>A netlink socket in that namespace. Each write and each read is one message.</summary>
    /// <param name="protocol">from <c>linux/netlink.h</c>; the default is rtnetlink</param>
    internal static FileStream OpenNetlink(string space, int protocol = 0) => new(
        new SafeFileHandle(Open(space, NetlinkFamily, SocketType.Raw, protocol), ownsHandle: true),
        FileAccess.ReadWrite, bufferSize: 0);

    /// <inheritdoc cref="OpenNetlink"/>
    internal static SafeSocketHandle OpenNetlinkSocket(string space, int protocol) =>
        new(Open(space, NetlinkFamily, SocketType.Raw, protocol), ownsHandle: true);

    /// <summary>Reads a file of <c>/proc</c> whose content depends on the network namespace.</summary>
    /// <returns>empty if the file or the namespace is missing</returns>
    internal static string ReadText(string space, string path, int maxLines = int.MaxValue)
    {
        var text = "";
        try
        {
            Run(space, () => text = string.Concat(File.ReadLines(path).Take(maxLines).Select(line => line + '\n')));
            return text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetworkException)
        {
            return "";
        }
    }

    private static int Open(string space, int family, SocketType type, int protocol)
    {
        var (made, error) = (-1, 0);
        Run(space, () =>
        {
            // .NET has the kernel's numbers for these three.
            made = LibC.socket(family, (int)type | LibC.O_CLOEXEC, protocol);
            error = made < 0 ? Errno.Last : 0;
        });
        return made >= 0
            ? made
            : throw new NetworkException($"cannot create a socket in {space}: {Marshal.GetPInvokeErrorMessage(error)}");
    }
}
