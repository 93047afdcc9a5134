# Chinese for the texts in src/cast: the English text of the code, then the Chinese.
"cannot create the recording {path}: {why}; choose another file": "无法创建录制文件 {path}：{why}；换一个文件"
"cannot read the recording {path}: {why}; choose a file that you can read": "无法读取录制文件 {path}：{why}；换一个可读取的文件"
"{path} line {line}: {why}; banister only plays asciicast v2 files, from --record or asciinema": "{path} 第 {line} 行：{why}；banister 只能播放 asciicast v2 文件（由 --record 或 asciinema 生成）"
"no asciicast header: {e}": "没有 asciicast 文件头：{e}"
"unsupported asciicast version {version}": "不支持 asciicast 版本 {version}"
"invalid terminal size {size}": "终端大小 {size} 无效"
"invalid event time {seconds} s": "事件时间 {seconds} 秒无效"
"the recording {path} is incomplete: {e}; free up space or record to another disk": "录制文件 {path} 不完整：{e}；释放空间，或录制到其他磁盘"
