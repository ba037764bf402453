#!/usr/bin/env python3
"""Writes the manual pages of a program from what it says of its commands and flags.

usage: packaging/manual.py PROGRAM FOLDER
Each command of martlet has a page of its own, such as martlet-serve.1; other commands are on their program's page.
"""
import json
import pathlib
import re
import subprocess
import sys
import textwrap


SEPARATE = "martlet"


def escaped(text):
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return re.sub(r"(?m)^([.'])", r"\\&\1", text)


def prose(text):
    """Paragraphs, and examples as they are: these are indented."""
    lines = []
    for block in re.split(r"\n\s*\n", textwrap.dedent(text).strip("\n")):
        if block.startswith(" "):
            lines += [".PP", ".nf", ".RS 4", escaped(textwrap.dedent(block)), ".RE", ".fi"]
        else:
            lines += [".PP", escaped(" ".join(block.split()))]
    return lines


def visible(things):
    return [thing for thing in things or [] if thing["shouldDisplay"]]


def spelled(name):
    return ("--" if name["kind"] == "long" else "-") + name["name"]


def label(argument):
    value = f"\\fI{escaped(argument['valueName'])}\\fR"
    if argument["kind"] == "positional":
        return value
    names = ", ".join(f"\\fB{escaped(spelled(name))}\\fR" for name in argument["names"])
    return names if argument["kind"] == "flag" else f"{names} {value}"


def options(command):
    lines = []
    for argument in visible(command.get("arguments")):
        if argument["valueName"] in ("help", "version"):
            continue
        text = " ".join(part for part in (argument.get("abstract"), argument.get("discussion")) if part)
        if argument.get("defaultValue"):
            text += f" The default is {argument['defaultValue']}."
        lines += [".TP", label(argument), escaped(" ".join(text.split()))]
    return lines


def synopsis(words, command):
    positional = []
    for argument in visible(command.get("arguments")):
        if argument["kind"] == "positional":
            before = "\\-\\- " if argument.get("parsingStrategy") == "postTerminator" else ""
            after = " ..." if argument["isRepeating"] else ""
            text = f"{before}\\fI{escaped(argument['valueName'])}\\fR{after}"
            positional.append(f"[{text}]" if argument["isOptional"] else text)
    rest = "\\fIcommand\\fR" if visible(command.get("subcommands")) else " ".join(positional)
    return f"\\fB{escaped(' '.join(words))}\\fR [\\fIflags\\fR] {rest}".rstrip()


def subcommands(words, command):
    lines = []
    for child in described(command):
        path = [*words, child["commandName"]]
        lines += [f".SS {escaped(' '.join(path[1:]))}", synopsis(path, child), ".PP", escaped(child["abstract"])]
        lines += prose(child.get("discussion") or "") + options(child) + subcommands(path, child)
    return lines


def described(command):
    return [child for child in visible(command.get("subcommands")) if child["commandName"] != "help"]


def page(words, command, version, others):
    name = "-".join(words)
    lines = [f'.TH "{name.upper()}" 1 "" "Martlet {version}" "Martlet"',
             # Neither hyphens in what is to be copied, nor wide gaps beside it.
             ".nh", ".ad l", ".SH NAME",
             f"{escaped(name)} \\- {escaped(command['abstract'].rstrip('.'))}", ".SH SYNOPSIS",
             synopsis(words, command), ".SH DESCRIPTION", *prose(command.get("discussion") or command["abstract"])]
    if words == [SEPARATE]:
        lines.append(".SH COMMANDS")
        for child in described(command):
            lines += [".TP", f"\\fB{escaped(name)}\\-{escaped(child['commandName'])}\\fR(1)", escaped(child["abstract"])]
    elif described(command):
        lines += [".SH COMMANDS", *subcommands(words, command)]
    flags = options(command)
    lines += [".SH OPTIONS", *flags] if flags else []
    lines += [".SH SEE ALSO", ", ".join(f"\\fB{escaped(other)}\\fR(1)" for other in others if other != name)]
    return "\n".join(line for line in lines if line) + "\n"


def main(program, folder):
    def said(flag, program=program):
        return subprocess.run([program, flag], capture_output=True, text=True, check=True).stdout

    root = json.loads(said("--experimental-dump-help"))["command"]
    name = root["commandName"]
    pages = {name: ([name], root)}
    if name == SEPARATE:
        pages |= {f"{name}-{child['commandName']}": ([name, child["commandName"]], child) for child in described(root)}
    others = sorted({"martlet", "martlet-wire", "martlet-nodes", *pages})
    version = said("--version", pathlib.Path(program).with_name(SEPARATE)).split()[0]
    for title, (words, command) in pages.items():
        pathlib.Path(folder, f"{title}.1").write_text(page(words, command, version, others))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
